import { updateByHand } from "#health/outdated-advice.ts";
import { namedMembers } from "../cluster-report.ts";
import type { ReconcilerFactory } from "../reconciler.ts";

/** Names the members that are refused for their version in the log, whenever that list changes. */
export const logOutdatedMembers: ReconcilerFactory = (member) => {
  let logged = "";
  const run = async (): Promise<void> => {
    const members = namedMembers(member).flatMap(({ id, name }) => (member.mesh.isOutdated(id) ? name : []));
    const names = members.sort().join(", ");
    if (names !== logged && names !== "")
      member.deps.log.error(
        { members, advice: updateByHand(names) },
        "other members run a version that is too old to work with this member",
      );
    logged = names;
  };
  return [{ triggers: ["presence"], failureMessage: "could not list the outdated members", run }];
};
