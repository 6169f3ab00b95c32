import { changedNetworks } from "#control/monitors/networks.ts";
import { isGuest } from "#control/monitors/origin.ts";
import { renumberingOf } from "#control/monitors/renumber.ts";
import { networksOf } from "#node/member/cluster-facts.ts";
import type { ReadsJournal, RunsCephCommands } from "#node/member/member-roles.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { commandsOf } from "#node/runtime-of.ts";

/**
 * The section is `osd`, because a client whose ceph.conf lacks the option would print an error for a `global` value
 * that it cannot apply at run time.
 */
export const publishedOption = { section: "osd", key: "cluster_network" } as const;

/**
 * Copies the cluster network to the monitors' database, where `ceph config get` reads it. The OSDs themselves use the
 * value in ceph.conf, which takes precedence. Idempotent.
 */
export async function publishClusterNetwork(
  cluster: ReadsJournal & RunsCephCommands,
  signal: AbortSignal,
): Promise<void> {
  const entries = cluster.journal.entries();
  const network = networksOf(entries)?.clusterNetwork ?? undefined;
  const wasChanged = (changedNetworks(entries) ?? renumberingOf(entries)) !== null;
  if (isGuest(entries) || (network === undefined && !wasChanged)) return;
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: 30_000, signal };
  const { section, key } = publishedOption;
  if ((await ceph.configGet(section, key, call)) === network) return;
  if (network === undefined) await ceph.configRemove(section, key, call);
  else await ceph.configSet(section, key, network, call);
}

/** Each voter checks the copy after its start, and after each change of the cluster network. */
export const clusterNetworkReconciler: ReconcilerFactory = (member) => {
  let published: string | null | undefined;
  const run = async (signal: AbortSignal): Promise<void> => {
    const network = networksOf(member.journal.entries())?.clusterNetwork;
    if (network === published || !member.voter.votes || !member.cephView.answers) return;
    await publishClusterNetwork(member, signal);
    published = network;
  };
  return [
    {
      triggers: ["journal"],
      failureMessage: "cluster_network could not be stored in Ceph's configuration",
      run,
    },
  ];
};
