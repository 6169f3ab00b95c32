import { unlessGuest } from "../../control/origin.ts";
import type { Decisions } from "../../node/member/member-context.ts";
import { plannedMembers } from "../../node/member/planned-members.ts";
import { removeKind } from "../../state/journal/members.ts";
import { Departures } from "./departures.ts";
import { revocationPlanner } from "./revocation-planner.ts";

/** Members that leave are removed, and the keys that they knew replaced. */
export const memberDecisions: Decisions = (member, holder) => {
  const { planner, executor } = new Departures(member, { ...holder, members: () => plannedMembers(member) });
  return {
    planners: { departures: planner, revocations: unlessGuest(member.journal, revocationPlanner(member)) },
    executors: { [removeKind]: executor },
  };
};
