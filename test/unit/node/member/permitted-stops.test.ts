import { expect, it } from "vitest";
import type { Scope } from "#features/cluster/permits/contract.ts";
import { plannedMembers } from "#node/member/leading/planned-members.ts";
import { permitKind } from "#state/journal/types.ts";
import { adoptedMember, n2 } from "#test/support/adopted-member.ts";
import { partialMember } from "#test/support/partial-member.ts";

it.each<[Scope, object, string[]]>([
  [{ kind: "voter", peer: n2 }, {}, ["n2"]],
  [{ kind: "mon", name: "n3" }, {}, ["n3"]],
  [{ kind: "host", peer: n2 }, { handed: false }, []],
  [{ kind: "host", peer: n2 }, { state: "done" }, []],
  [{ kind: "osd", osd: 2 }, {}, []],
])("shows the planners who may stop under the permit %o %o", (scope, change, handles) => {
  const known = adoptedMember({});
  known.entries.push({ kind: permitKind, state: "open", handed: true, body: { scope }, ...change });
  const member = partialMember({
    ...known,
    voters: () => [],
    losses: { isLost: () => false, isSteady: () => true },
    publicAddress: () => null,
    addressesOf: () => [],
  });
  expect(plannedMembers(member).flatMap((one) => (one.hasStopPermit ? one.handle : []))).toEqual(handles);
});
