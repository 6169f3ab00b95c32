import { join } from "node:path";
import { listIfPresent } from "#files/if-present.ts";
import type { CephPaths } from "../config/ceph-paths.ts";

/** False only if this node certainly has no directory of a monitor or an OSD. A failed listing must not stop a start. */
export async function mayHaveCephData({ data }: Pick<CephPaths, "data">): Promise<boolean> {
  const listings = await Promise.allSettled(["mon", "osd"].map((type) => listIfPresent(join(data, type))));
  return listings.some((listing) => listing.status === "rejected" || listing.value.length > 0);
}
