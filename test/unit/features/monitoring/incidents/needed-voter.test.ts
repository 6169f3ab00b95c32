import { expect, it } from "vitest";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { healthSummary } from "#features/monitoring/status/deployment-summary.ts";
import { shownHealth } from "#node/shown-health.ts";
import { textOf } from "#test/lab/support/incidents.ts";
import { healthyStatus } from "../../../api/stub-operations.ts";
import {
  type Change,
  check,
  factsAfter,
  gateway,
  hostDead,
  monitorsSilent,
  quorumLost,
  ref,
  set,
  silent,
} from "./scenario.ts";

const faults = new Map([[ref("n2").id, "hang" as const]]);

function textsAfter(...changes: Change[]): Record<string, string> {
  return Object.fromEntries(deriveIncidents(factsAfter(...changes)).map((one) => [one.code, textOf(one)]));
}

it("names the system disk of an online voter, and advises bringing the other voter back first", () => {
  expect(textsAfter(hostDead(3), set({ voterDiskFaults: faults }))).toEqual({
    HOST_DOWN: expect.stringContaining("n3 does not answer"),
    SYSTEM_DISK_FAILED: expect.stringMatching(/disk of n2 does not respond.*Bring n3 back first/s),
  });
});

it("blames the system disk of an online voter, and not the network, for silent monitors", () => {
  const texts = textsAfter(hostDead(3), monitorsSilent, set({ voterDiskFaults: faults }));
  expect(Object.keys(texts).sort()).toEqual(["HOST_DOWN", "SYSTEM_DISK_FAILED"]);
  expect(texts.SYSTEM_DISK_FAILED).toMatch(/monitors do not answer.*all reads and writes wait/s);
});

it("names the system disk of a voter that has fallen silent with the majority", () => {
  expect(textsAfter(hostDead(3), silent("n2"), quorumLost(60), set({ systemDiskFaults: faults }))).toEqual({
    QUORUM_LOST: expect.stringContaining(
      "Check the power and the network of n3. Check the system disk of n2.",
    ),
    SYSTEM_DISK_FAILED: expect.stringContaining("The system disk of n2 does not respond"),
  });
});

it.each([
  ["has failed", set({ voterDiskFaults: faults })],
  ["is full", check("MON_DISK_CRIT!", "mon n2 is very low on available space")],
])("announces no takeover that needs a voter whose system disk %s", (_, change) => {
  const { HOST_DOWN } = textsAfter(gateway(["n3"], ["n3"]), hostDead(3), change);
  expect(HOST_DOWN).toContain("No other member can take over");
});

it("announces no time for a takeover that needs a slow system disk", () => {
  const facts = factsAfter(gateway(["n3"], ["n3"]), hostDead(3));
  const members = facts.mesh.members.map((one) =>
    one.name === "n2" ? { ...one, slowSystemDisk: { flushMs: 900, seconds: 5 } } : one,
  );
  const text = deriveIncidents({ ...facts, mesh: { ...facts.mesh, members } })
    .map(textOf)
    .join();
  expect(text).toContain("minutes longer than usual, because the system disk of n2 is slow");
  expect(text).not.toMatch(/takes over.* within/);
});

it("does not show HEALTH_OK while Ceph has not noticed the failed disk", () => {
  const facts = factsAfter(set({ voterDiskFaults: faults }));
  expect(shownHealth(facts.health, [], deriveIncidents(facts))?.status).toBe("HEALTH_WARN");
});

it("names the fault in the status that scripts read", () => {
  const incidents = deriveIncidents(factsAfter(hostDead(3), set({ voterDiskFaults: faults })));
  expect(healthSummary({ ...healthyStatus(), incidents })).toMatch(/^Health: .*SYSTEM_DISK_FAILED/);
});
