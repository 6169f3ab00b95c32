import { supportProblem } from "../../version/program-support.ts";
import { info } from "../status/condition.ts";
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
