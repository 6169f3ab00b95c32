// Version 0.3.0 changed the recovery limit of running OSDs during a rebuild. If its microcephd was killed meanwhile, the
// limit stays until the OSD restarts, and hides the configured limit.

import { z } from "zod";
import { askAdminSocket } from "#ceph/command/admin-socket.ts";
import { daemonPid } from "#ceph/daemons/deps.ts";
import { listLocalOsds, osdState } from "#ceph/daemons/osd/osd.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";

const call = { deadlineMs: 5_000 };
const cephDefaults = [
  "--default-osd_recovery_max_active_hdd=3",
  "--default-bluestore_throttle_cost_per_io_hdd=670000",
];

/** The values of each option by their source, such as `default`, `mon` and `override`. */
const configDiff = z.object({ diff: z.record(z.string(), z.record(z.string(), z.coerce.string())) });

/** That version set the default of a second option to the same number, which tells its override from an owner's. */
export async function removeFormerLimit(socket: string): Promise<void> {
  const { diff } = configDiff.parse(await askAdminSocket(socket, { prefix: "config diff" }, call));
  const mark = diff.osd_recovery_max_active_hdd?.default;
  if (mark !== "1" && mark !== "6") return;
  if (diff.osd_max_backfills?.override === mark)
    await askAdminSocket(socket, { prefix: "config unset", var: "osd_max_backfills" }, call);
  await askAdminSocket(socket, { prefix: "injectargs", injected_args: cephDefaults }, call);
}

/** Checks this host's OSDs after microcephd has started, until every running OSD has answered. */
export const removeFormerLimits: ReconcilerFactory = ({ deps: { cephNode } }) => {
  let isDone = false;
  const run = async (): Promise<void> => {
    if (isDone || cephNode.access === null) return;
    const { deps } = cephNode;
    let isPending = false;
    for (const { osd } of await listLocalOsds(deps)) {
      // A changed recovery option can deadlock an OSD that is opening or closing its store.
      if ((await osdState(deps, osd, call)) === "active")
        await removeFormerLimit(deps.paths.adminSocket("osd", osd));
      else isPending ||= (await daemonPid(deps, "osd", osd)) !== null;
    }
    isDone = !isPending;
  };
  return [{ triggers: [], failureMessage: "could not remove the recovery limit of version 0.3.0", run }];
};
