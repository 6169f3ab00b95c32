import { expect, it } from "vitest";
import { linkConditions } from "#features/lifecycle/members/link-conditions.ts";
import type { PresenceState } from "#mesh/presence/presence.ts";

type Said = readonly [presence: PresenceState, ...unreached: string[]];

it.each<[string, Said[], string[]]>([
  ["nothing while all reach each other", [["alive"], ["alive"], ["alive"]], []],
  ["a pair once", [["alive", "2"], ["alive", "1"], ["alive"]], ["n1 cannot reach n2"]],
  ["a pair by the word of one", [["suspect"], ["alive", "1"], ["alive"]], ["n1 cannot reach n2"]],
  ["several in one line", [["alive"], ["alive", "1"], ["alive", "1"]], ["n1 cannot reach n2, n3"]],
  ["nothing by the last word of a silent member", [["suspect", "2"], ["alive"], ["alive"]], []],
  ["nothing of one that has failed since", [["alive", "2"], ["failed"], ["alive"]], []],
  ["nothing of one that is no member", [["alive", "9"], ["alive"]], []],
])("reports %s", (_, said, expected) => {
  const members = said.map(([presence, ...unreached], index) => ({
    ...{ id: `${index + 1}`, name: `n${index + 1}`, presence, unreached },
  }));
  expect(linkConditions(members).map(({ text }) => text.split(", although")[0])).toEqual(expected);
});
