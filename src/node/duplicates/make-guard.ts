import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { mayHaveCephData } from "#ceph/daemons/stored-data.ts";
import type { Runner } from "#ceph/runner/runner.ts";
import type { KeyUsage } from "#mesh/duplicates/duplicate-key.ts";
import type { Lifecycle } from "#mesh/membership/lifecycle.ts";
import type { Membership } from "#mesh/membership/membership.ts";
import type { StaticPeers } from "../network/static-peers.ts";
import type { DaemonSettings } from "../settings.ts";
import { DuplicateGuard, type DuplicateGuardDeps, type DuplicateGuardOptions } from "./duplicate-guard.ts";
import { readHardware } from "./hardware.ts";

interface GuardParts extends Omit<DuplicateGuardDeps, "binding" | "silentPeers"> {
  readonly runner: Runner;
  readonly membership: Membership;
  readonly staticPeers: StaticPeers;
}

const bindings: Readonly<Record<Lifecycle["state"], KeyUsage["binding"]>> = {
  fresh: "none",
  claimed: "claim",
  founding: "claim",
  founded: "member",
  member: "member",
  removed: "removed",
};

/** Creates the guard from the state directory and the hardware of this machine. */
export async function makeDuplicateGuard(
  self: DuplicateGuardOptions["self"],
  { name, stateDir }: DaemonSettings,
  { runner, membership, staticPeers, ...deps }: GuardParts,
): Promise<DuplicateGuard> {
  const cephIsRunning = (await runner.list()).some(
    ({ pid, supervisorPid }) => (pid ?? supervisorPid) !== null,
  );
  // The duplicate guard treats a node with Ceph data as a member, even if the node appears to be fresh. A member
  // appears fresh if its state.db was damaged. The guard may replace the key of a fresh node, but a damaged member
  // needs its key to be admitted again.
  const hasData = await mayHaveCephData(cephPaths(stateDir));
  return new DuplicateGuard(
    { self, name, hardware: readHardware(), cephIsRunning },
    {
      ...deps,
      binding: () => {
        const binding = bindings[membership.lifecycle.state];
        return hasData && binding !== "removed" ? "member" : binding;
      },
      silentPeers: () => {
        const answering = new Set(membership.neighbours().map(({ address }) => address));
        return staticPeers.list().filter(({ address }) => !answering.has(address));
      },
    },
  );
}
