import { expect, it } from "vitest";
import { isPageChange, type PageCall, pageCalls } from "#features/admin/page-server/page-calls.ts";
import { concurrentGroups, excused, finalGroup, lastGroup } from "#test/lab/support/changes/trials.ts";

it("has either a trial or an excuse for each call of the page that changes something", () => {
  const scene = {
    round: 1,
    host: "n3",
    address: "",
    osd: 1,
    webhook: "",
    fs: "",
    snapshot: "",
    image: { name: "", id: "" },
  } as const;
  const trials = [...Object.values(concurrentGroups), lastGroup, finalGroup].flatMap((group) => group(scene));
  const covered = [...new Set(trials.map(({ call }) => call)), ...Object.keys(excused)];
  const changes = (Object.keys(pageCalls) as PageCall[]).filter(isPageChange);
  expect(covered.sort(), "See test/lab/support/changes/trials.ts").toEqual(changes.sort());
});
