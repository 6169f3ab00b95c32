import { describe, expect, it } from "vitest";
import type { OsdCounters } from "#features/monitoring/trends/contract.ts";
import { noTraffic, trafficBetween } from "#features/monitoring/trends/counters.ts";

/** The bytes that each OSD has written; null for an OSD that did not answer. */
const reading = (bytes: readonly (number | null)[]): OsdCounters[] =>
  bytes.flatMap((writeBytes, osd) =>
    writeBytes === null ? [] : [{ ...noTraffic, osd, writeBytes, replicaBytes: 0 }],
  );

describe("the traffic between two readings", () => {
  it.each([
    ["adds up all OSDs", [110, 120, 130], 3, 60],
    ["estimates an OSD that did not answer", [110, 130, null], 3, 60],
    ["estimates an OSD that has restarted", [110, 130, 5], 3, 60],
    ["is unknown if most OSDs did not answer", [110, null, null], 3, undefined],
    ["scales a sample to a large cluster", [110, 120, 130], 30, 600],
  ])("%s", (_, after, running, expected) => {
    const traffic = trafficBetween(reading([100, 100, 100]), reading(after), { asked: 3, running });
    expect(traffic?.writeBytes).toBe(expected);
  });
});
