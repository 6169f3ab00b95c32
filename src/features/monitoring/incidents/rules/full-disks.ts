import type { MemberStatus } from "#api/contract/mesh-status.ts";
import { systemDiskFull } from "#features/cluster/services/system-disk/free-space.ts";
import { type Condition, withCodes } from "#health/condition.ts";
import { say } from "#health/text.ts";
import { monitorCrashes, noMonitors } from "../host-outage.ts";
import { type Cause, type Rule, type Situation, wordingOf } from "../situation.ts";
import { daemons } from "./daemons.ts";

/** A monitor aborts when a write fails, and refuses to start with 5 % of free space or less (mon_data_avail_crit). */
const lackOfSpace = /No space left|concerning levels of available storage/i;

/** A full system disk is the cause of every daemon that fails on its host, and of a quorum that needs that host. */
export const fullSystemDisks: Rule = (situation, open) => {
  const { mesh, silent, down } = situation;
  const full = mesh.members.filter((member) => !silent.includes(member) && isFull(situation, member));
  const monitors = mesh.members.filter(({ services }) => services.includes("mon"));
  const voters = mesh.members.filter(({ voter }) => voter);
  return full.map((member): Cause => {
    const { id, name, handle } = member;
    const breaksQuorum = (group: readonly MemberStatus[], absent: readonly MemberStatus[]): boolean =>
      group.includes(member) &&
      group.filter((one) => !full.includes(one) && !absent.includes(one)).length * 2 <= group.length;
    const ofMonitors = breaksQuorum(monitors, down) ? withCodes(open, ...noMonitors) : [];
    const ofVoters = breaksQuorum(voters, silent) ? withCodes(open, "QUORUM_LOST") : [];
    const failures = daemons(situation, open).filter(({ nodes }) => nodes?.some((node) => node.id === id));
    return {
      id: `system-disk:${handle}`,
      code: systemDiskFull.code,
      severity: "error",
      ...wordingOf(systemDiskFull.raise({ id, name })),
      evidence: failures.flatMap(({ title, evidence = [] }) => [title, ...evidence]),
      logLines: failures.flatMap(({ logLines = [] }) => logLines),
      data: ofMonitors.length > 0 ? situation.data() : null,
      services: [
        ...(ofMonitors.length > 0
          ? [say`If the monitors have lost their quorum, all reads and writes wait.`]
          : []),
        ...(ofVoters.length > 0 ? [say`The cluster cannot make changes.`] : []),
        ...failures.flatMap(({ services = [] }) => services),
      ],
      automatic: say`{Daemons|Services} that have stopped start again as soon as the disk has free space.`,
      nodes: [member],
      absorbs: [
        ...failures.map((failure) => failure.id),
        ...(ofMonitors.length > 0 ? ["monitors"] : []),
        ...(ofVoters.length > 0 ? ["quorum"] : []),
      ],
      explains: [
        ...reportsOf(situation, member),
        ...ofMonitors,
        ...ofVoters,
        ...monitorCrashes(situation, member),
        ...(id === mesh.self.id ? withCodes(open, "VOTER_STOPPED", "VOTER_SILENT") : []),
      ],
    };
  });
};

function isFull(situation: Situation, member: MemberStatus): boolean {
  return (
    reportsOf(situation, member).length > 0 ||
    situation.exits.some(
      (exit) =>
        exit.member.id === member.id &&
        exit.kind === "mon" &&
        lackOfSpace.test(exit.logLines?.join() ?? exit.error ?? ""),
    )
  );
}

function reportsOf({ symptoms }: Situation, { id }: MemberStatus): Condition[] {
  return withCodes(symptoms, systemDiskFull.code).filter(({ subject }) => subject.member?.id === id);
}
