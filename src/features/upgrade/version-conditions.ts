import { knowsNewerKeys } from "../../ceph/plan/rolling.ts";
import { supportProblem } from "../../version/program-support.ts";
import { info, warning } from "../status/condition.ts";
import type { Condition } from "../status/contract.ts";

/** What one member has installed; empty where it has not said so. */
export interface MemberPrograms {
  readonly name: string;
  readonly ceph: string;
  readonly etcd: string;
}

/** Installed versions that are past their support, or that are known to lose data; each once, with who has it. */
export function versionConditions(members: readonly MemberPrograms[], nowMs: number): Condition[] {
  const today = new Date(nowMs).toISOString().slice(0, 10);
  const found = new Map<string, string[]>();
  for (const { name, ceph, etcd } of members) {
    for (const problem of [supportProblem("ceph", ceph, today), supportProblem("etcd", etcd, today)]) {
      if (problem !== undefined) found.set(problem, [...(found.get(problem) ?? []), name]);
    }
  }
  return [...found].map(([problem, names]): Condition => {
    const who = names.length === members.length ? "" : ` (on ${names.sort().join(", ")})`;
    return info("VERSION_UNSUPPORTED", `${problem}${who}`);
  });
}

/** For a cluster with keys of the newer kind: members whose Ceph cannot read them. */
export function tooOldConditions(members: readonly MemberPrograms[]): Condition[] {
  return members
    .filter(({ ceph }) => ceph !== "" && !knowsNewerKeys(ceph))
    .map(({ name, ceph }) =>
      warning(
        "CEPH_TOO_OLD",
        `${name} has Ceph ${ceph}, which cannot read this cluster's keys: the monitors seem silent there, and no daemon starts. Install 20.2.4 or later`,
      ),
    );
}
