import { mountUsers } from "#ceph/command/cephfs-mount.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { isGuest } from "#control/monitors/origin.ts";
import { nfsPool } from "#features/access/nfs/ganesha-config.ts";
import { lastRebuildOf } from "#node/member/cluster-facts.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { commandsOf } from "#node/runtime-of.ts";

// Some clients write before they read, and Ceph blocks every write to a full pool. The options below are stored with the
// monitors, so they also reach gateways that are already running.

type Ceph = Pick<CephCommands, "configGet" | "configSet" | "configRemove">;

/** A section such as `client.nfs` applies to every user whose name begins with it. */
const nfsSection = "client.nfs";
const readerSections = ["client.smb", nfsSection, `client.${mountUsers.read}`];

async function isConfigured(
  ceph: Ceph,
  section: string,
  option: string,
  call: CallOptions,
): Promise<boolean> {
  const values = await Promise.all(
    [section, "client", "global"].map((who) => ceph.configGet(who, option, call)),
  );
  return values.some((value) => value !== undefined);
}

/**
 * Before its first read, libcephfs tests its permissions with a write to the pool (Client::check_pool_perm). The users'
 * own clients keep that test, because it reports a wrong key before any data is cached. An operator's value is kept.
 */
export async function skipPermissionTest(ceph: Ceph, call: CallOptions): Promise<void> {
  const option = "client_check_pool_perm";
  for (const section of readerSections) {
    if (!(await isConfigured(ceph, section, option, call)))
      await ceph.configSet(section, option, "false", call);
  }
}

/** A new client waits this long. Any other value in the section is the operator's, and is kept. */
const nfsTimeoutSeconds = "3";

/**
 * An NFS gateway records each new client in RADOS before it answers, but also serves the client if that write fails. So
 * the gateways' requests time out while their pool is full. At any other time, a timeout could cost clients their locks.
 */
export async function limitNfsWait(ceph: Ceph, isFull: boolean, call: CallOptions): Promise<void> {
  const option = "rados_osd_op_timeout";
  if (!isFull) {
    if ((await ceph.configGet(nfsSection, option, call)) === nfsTimeoutSeconds)
      await ceph.configRemove(nfsSection, option, call);
  } else if (!(await isConfigured(ceph, nfsSection, option, call))) {
    await ceph.configSet(nfsSection, option, nfsTimeoutSeconds, call);
  }
}

/** Every voter applies the options, so they need no leader. */
export const keepReadsWorking: ReconcilerFactory = (member) => {
  // Pools appear and fill up only with a new OSD map.
  let checkedEpoch: number | null = null;
  let checkedRebuild: string | null | undefined;
  const run = async (signal: AbortSignal): Promise<void> => {
    const { cephView, voter, journal } = member;
    const { osdEpoch, maps } = cephView;
    const rebuild = lastRebuildOf(journal.entries());
    if (!voter.votes || !cephView.answers || osdEpoch === null) return;
    if (osdEpoch === checkedEpoch && rebuild === checkedRebuild) return;
    if (!maps.pools.some(({ applications }) => applications.includes("cephfs"))) return;
    if (isGuest(journal.entries())) return;
    const call = { deadlineMs: 10_000, signal };
    if (rebuild !== checkedRebuild) await skipPermissionTest(commandsOf(member), call);
    const records = maps.pools.find(({ name }) => name === nfsPool);
    if (records !== undefined) await limitNfsWait(commandsOf(member), records.isFull === true, call);
    checkedEpoch = osdEpoch;
    checkedRebuild = rebuild;
  };
  return [
    { triggers: [], failureMessage: "could not configure the gateways to read from a full cluster", run },
  ];
};
