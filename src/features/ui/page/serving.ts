import type { PlacedReport } from "../../../api/contract/services.ts";
import { call, Refusal } from "./api.ts";

export function servingUrls({ nodes }: PlacedReport): string[] {
  return nodes.flatMap(({ state, url }) => (state === "placed" && url !== null ? [url] : []));
}

/** A gateway on pools that take no data would wait without a word. */
export async function assertStorage(): Promise<void> {
  if ((await call("ready", {})).storage) return;
  throw new Refusal(
    "OSD_NEEDED",
    "the cluster has too few running disks to store all copies. Add disks on the Disks tab first",
  );
}
