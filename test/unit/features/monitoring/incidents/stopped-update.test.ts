import { expect, it } from "vitest";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { condition, factsAfter, gateway, member, osdExited, set, silent } from "./scenario.ts";

const stopped = [
  osdExited(1, "killed"),
  condition("ROLLOUT_STOPPED", "stopped", { subject: { daemon: "osd.1" } }),
];
const restarting = [member("n2", { maintenance: true }), silent("n2", 3)];

it("reports only the stopped update while a corrected package restarts another member's microcephd", () => {
  const incidents = deriveIncidents(factsAfter(...stopped, ...restarting, set({ installing: ["n2"] })));
  expect(incidents.filter(({ planned }) => !planned)).toMatchObject([
    { code: "ROLLOUT_STOPPED", severity: "warning" },
  ]);
});

it("names no offline host for a gateway that keeps running while its member installs a package", () => {
  const [incident] = deriveIncidents(factsAfter(gateway(["n2"]), ...restarting, set({ installing: ["n2"] })));
  expect(incident?.services).toEqual(["The share gateway still runs on n2."]);
});

it("counts the disks of a silent member as down outside an installation", () => {
  expect(deriveIncidents(factsAfter(...stopped, ...restarting))[0]?.data?.state).toBe("blocked");
});
