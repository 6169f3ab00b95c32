import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";

/**
 * Disables `mds_early_reply`, unless the operator has set it. By default, a metadata server confirms a new or renamed
 * file before it has journaled the change, and relies on the client to resend the change after a failover. If the
 * gateway and the metadata server lose power together, the change is never resent, and a file that a user has saved
 * disappears.
 */
export async function disableEarlyReplies(ceph: CephCommands, call: CallOptions): Promise<void> {
  const option = "mds_early_reply";
  for (const section of ["mds", "global"]) {
    if ((await ceph.configGet(section, option, call)) !== undefined) return;
  }
  await ceph.configSet("mds", option, "false", call);
}
