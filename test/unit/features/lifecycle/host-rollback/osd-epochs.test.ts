import { expect, it } from "vitest";
import type { OsdEpochs } from "#features/lifecycle/host-rollback/contract.ts";
import { mayResume, witnessesAgainst } from "#features/lifecycle/host-rollback/osd-epochs.ts";

const answers = (byMember: Record<string, [number, number]>): Map<string, OsdEpochs> =>
  new Map(Object.entries(byMember).map(([peer, [current, last]]) => [peer, { current, last_known: last }]));

it("takes only a running OSD with a higher epoch as evidence", () => {
  const found = answers({ behind: [19, 19], level: [20, 20], silent: [0, 90], ahead: [21, 21] });
  expect(witnessesAgainst(20, found)).toEqual({ ahead: 21 });
});

it.each<[string, Record<string, [number, number]>, string[], boolean]>([
  ["the witness is still ahead", { n2: [50, 50] }, ["n1", "n2"], false],
  ["the witness is offline", { n1: [20, 20] }, ["n1", "n2"], false],
  ["the witness has restarted, so its OSDs are silent", { n2: [0, 50] }, ["n1", "n2"], false],
  ["another member is ahead", { n2: [0, 20], n3: [0, 40] }, ["n1", "n2", "n3"], false],
  ["the witness was rolled back too", { n2: [0, 20] }, ["n1", "n2"], true],
  ["the witness was removed", {}, ["n1"], true],
])("decides whether the monitor resumes when %s", (_, byMember, members, resumes) => {
  expect(mayResume({ monitorEpoch: 20, witnesses: { n2: 50 } }, answers(byMember), members)).toBe(resumes);
});
