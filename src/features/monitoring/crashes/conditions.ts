import type { Condition } from "../../../api/contract/health.ts";

/** `killed` are the daemons of the member that keep being killed by signal 9. */
export function killConditions(node: string, killed: readonly string[]): Condition[] {
  return killed.map((daemon) => ({
    code: "DAEMON_KILLED",
    severity: "warning",
    text: `${daemon} on ${node} keeps being killed, most likely because ${node} runs out of memory; check that with \`journalctl -k --grep oom\` on ${node}, and stop other programs or add memory there`,
    subject: { node },
  }));
}
