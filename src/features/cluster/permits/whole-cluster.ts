import type { CephStatus } from "#ceph/command/commands.ts";
import type { HostFacts } from "./absences.ts";

/** One respect in which the cluster must be whole. Ceph's warnings are none, because some last for months. */
export type Need =
  | "voters"
  | "monitors"
  /** A manager is active, and no metadata server is still taking over a file system. */
  | "managers"
  /** Every placement group serves I/O. */
  | "activeData"
  /** Every placement group serves I/O, and has all its replicas. Some of them may still have to move. */
  | "completeData"
  | "cleanData"
  /** Every service answers through its own protocol. */
  | "services";

export const wholeCeph: readonly Need[] = ["monitors", "managers", "cleanData"];
export const wholeCluster: readonly Need[] = ["voters", ...wholeCeph, "services"];

export interface RecoveryFacts {
  /** Null if no need concerns Ceph. */
  readonly ceph: {
    readonly monitorsOutOfQuorum: readonly string[];
    readonly hasManager: boolean;
    readonly takingOver: readonly string[];
    readonly pgs: Pick<CephStatus["pgs"], "total" | "states">;
  } | null;
  /** Why each service that does not answer fails its probe. */
  readonly unansweredServices: readonly string[];
}

/** What the cluster lacks in one respect, in clauses without a full stop; empty if it is whole in that respect. */
export function lackOf(need: Need, hosts: readonly HostFacts[], facts: RecoveryFacts): readonly string[] {
  if (need === "services") return facts.unansweredServices;
  if (need === "voters") {
    return hosts
      .filter(({ isVoter, alive, isStoppedVoter }) => isVoter && (!alive || isStoppedVoter))
      .map(({ name, alive }) => `the voter ${name} ${alive ? "does not vote" : "is offline"}`);
  }
  if (facts.ceph === null) return [];
  const { monitorsOutOfQuorum: out, hasManager, takingOver, pgs } = facts.ceph;
  const unready = (required: string, isReady: RegExp): string[] => {
    const ready = Object.entries(pgs.states).reduce(
      (sum, [state, n]) => sum + (isReady.test(state) ? n : 0),
      0,
    );
    return ready < pgs.total
      ? [`${pgs.total - ready} of ${pgs.total} placement groups are not ${required}`]
      : [];
  };
  switch (need) {
    case "monitors":
      return out.length > 0 ? [`the monitor of ${out.join(", ")} is out of quorum`] : [];
    case "managers":
      return [
        ...(hasManager ? [] : ["no manager is active"]),
        ...takingOver.map((name) => `the metadata server on ${name} is still taking over a file system`),
      ];
    case "activeData":
      return unready("active", /^active/);
    case "completeData":
      return unready("active with all replicas", /^active(?!.*(?:degraded|undersized))/);
    case "cleanData":
      return unready("active+clean", /^active\+clean/);
  }
}
