import { expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import { plannedMembers } from "#node/member/leading/planned-members.ts";
import { adoptedMember, n1, n2, n3 } from "#test/support/adopted-member.ts";
import { partialMember } from "#test/support/partial-member.ts";

function barred(known: ReturnType<typeof adoptedMember>, voters = [n1]): string[] {
  const member = partialMember({
    ...known,
    voters: () => voters,
    losses: { isLost: () => false, isSteady: () => true },
    publicAddress: () => null,
    addressesOf: () => [],
  });
  return plannedMembers(member).flatMap(({ handle, rolePreference }) =>
    rolePreference === "away" ? handle : [],
  );
}

it("gives an older release no vote in an adopted cluster, also after the take-over", () => {
  const member = adoptedMember();
  expect(barred(member)).toEqual(["n2", "n3"]);
  Object.assign(member.nodes, { [n2]: { knowsOrigin: true }, [n3]: {} });
  member.entries.push({ kind: kinds.takeOver, state: "done" });
  expect(barred(member)).toEqual(["n3"]);
  expect(barred(member, [n1, n2, n3])).toEqual([]);
});

it("gives it one where Ceph is not deferred, or no longer", () => {
  expect(barred(adoptedMember({}))).toEqual([]);
  const member = adoptedMember({ deferCeph: true });
  expect(barred(member)).toEqual(["n2", "n3"]);
  member.entries.push({ kind: kinds.bootstrap, state: "done" });
  expect(barred(member)).toEqual([]);
});
