import { z } from "zod";
import type { Fsid } from "#ids/ids.ts";
import { askAdminSocket } from "../../command/admin-socket.ts";
import type { CallOptions } from "../../command/commands.ts";
import type { CephPaths } from "../../config/ceph-paths.ts";

/** Ceph 20 prints the epoch as a string. */
const osdStatus = z.object({ cluster_fsid: z.string(), newest_map: z.coerce.number().int().min(0) });

/**
 * The epoch of the newest OSD map that each of these local OSDs has. The epoch is 0 for an OSD that does not answer or
 * that belongs to another cluster.
 */
export function newestMapEpochs(
  paths: CephPaths,
  fsid: Fsid | undefined,
  osds: readonly { readonly osd: number }[],
  call: CallOptions,
): Promise<number[]> {
  return Promise.all(
    osds.map(async ({ osd }) => {
      const answer = await askAdminSocket(paths.adminSocket("osd", osd), { prefix: "status" }, call).catch(
        () => null,
      );
      const status = osdStatus.safeParse(answer).data;
      return status !== undefined && status.cluster_fsid === fsid ? status.newest_map : 0;
    }),
  );
}
