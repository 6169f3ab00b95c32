import { type Condition, defineCondition, type MemberRef } from "../../../health/condition.ts";
import { say, withCommand, worded } from "../../../health/text.ts";

const daemonKilled = defineCondition<{ member: MemberRef; daemon: string }>({
  code: "DAEMON_KILLED",
  severity: "warning",
  subject: ({ member, daemon }) => ({ member, ...(daemon.startsWith("osd.") && { daemon }) }),
  problem: ({ member: { name }, daemon }) =>
    say`${worded(say`${daemon}`, say`a storage service`)} on ${name} keeps being killed, most likely because ${name} runs out of memory`,
  advice: ({ member }) =>
    say`check that${withCommand("showOutOfMemory")} on ${member.name}, and stop other programs or add memory there`,
});

/** `killed` are the daemons of the member that keep being killed by signal 9. */
export function killConditions(member: MemberRef, killed: readonly string[]): Condition[] {
  return killed.map((daemon) => daemonKilled.raise({ member, daemon }));
}
