import { expect, it } from "vitest";
import { deriveIncidents } from "../../../src/features/monitoring/incidents/derive.ts";
import { adviceOf } from "../../../src/web/model/remedies.ts";
import { check, factsAfter } from "../features/monitoring/incidents/scenario.ts";

const advise = (text: string, command: string | null): ReturnType<typeof adviceOf> =>
  adviceOf({ code: "ANY", nodes: ["n2"], action: { text, command } });

it("turns a recommended command into a button, and refers to the button", () => {
  expect(
    advise("Install a new disk in n2, and run this with its path:", "microceph disk replace 12 PATH"),
  ).toEqual({
    text: "Install a new disk in n2, and choose “Replace disk”.",
    remedies: [
      { kind: "replaceDisk", label: "Replace disk", subject: "12", node: "n2", isRecommended: true },
    ],
    command: null,
  });
});

it("does not recommend a last resort", () => {
  const text = "Start it. Only if it is permanently lost, run `microceph cluster remove n2 --dead`.";
  expect(advise(text, null)).toMatchObject({
    text: "Start it. Only if it is permanently lost, choose “Remove node”.",
    remedies: [{ kind: "removeNode", node: "n2", isRecommended: false }],
  });
});

it("refers to the page's own view instead of a command that only shows something", () => {
  const text = "Find the OSD with `microceph capacity`, then add a disk to its host or delete data.";
  expect(advise(text, null).text).toBe(
    "Find the disk under Disks, then add a disk to its node or delete data.",
  );
});

it("offers no button if the daemon names no command", () => {
  expect(advise("Do not erase or discard this disk.", null).remedies).toEqual([]);
});

it("shows a command for which the page has no button", () => {
  const [flags] = deriveIncidents(factsAfter(check("OSDMAP_FLAGS", "noout flag(s) set")));
  expect(flags && adviceOf(flags)).toMatchObject({ remedies: [], command: "ceph osd unset noout" });
});
