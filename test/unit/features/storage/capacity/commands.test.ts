import { describe, expect, it } from "vitest";
import { plain } from "#cli/render/paint.ts";
import { healthSummary } from "#features/monitoring/status/deployment-summary.ts";
import { statusOverview } from "#features/monitoring/status/overview.ts";
import type { Headroom } from "#features/storage/capacity/contract.ts";
import { runServer } from "../../../api/running-server.ts";
import { at, healthyStatus } from "../../../api/stub-operations.ts";
import { microceph } from "../../../cli/run-in-process.ts";

const headroom: Headroom = {
  asOf: new Date(Date.parse(at) - 20_000).toISOString(),
  survives: {
    hosts: 0,
    disks: 1,
    text: "any one disk, but not host n1",
    reasons: ["if n1 fails, I/O stops"],
  },
  space: {
    pool: "data",
    writableBytes: 2 ** 30,
    limit: "osd.1 on n1 fills first",
    fullAt: "2027-03-04T05:00:00Z",
  },
};

describe("status", () => {
  it("shows the promises with their age on a terminal", () => {
    expect(statusOverview({ ...healthyStatus(), headroom }, plain)).toContain(
      [
        "Survives   any one disk, but not host n1 (as of 20 s ago)",
        "           if n1 fails, I/O stops",
        "Writable   1.00 GiB in pool data (osd.1 on n1 fills first); full around 2027-03-04",
      ].join("\n"),
    );
  });

  it("names no host or pool where scripts search for host names", () => {
    expect(healthSummary({ ...healthyStatus(), headroom })).toBe(
      "Health: HEALTH_OK\nSurvives: any one disk, but not every host\nWritable: 1.00 GiB\n",
    );
  });
});

describe("microceph capacity", () => {
  it.each([
    ["capacity", 0, "Survives   any one host"],
    ["capacity --add n1=4T --add n2=1,5T", 0, "nothing was changed"],
    ["capacity raise-full-ratio --for 1h", 0, "from 95 % to 96 %"],
    ["capacity raise-full-ratio --for 5h", 2, "at most 4 hours"],
    ["capacity restore-full-ratio", 0, "Restored the full ratio to 95 %"],
    ["capacity raise", 2, "USAGE"],
  ])("%s ends with %i", async (line, expected, text) => {
    await using api = await runServer();
    const { code, stdout, stderr } = await microceph(api.stateDir, line);
    expect({ code, output: stdout + stderr }).toEqual({
      code: expected,
      output: expect.stringContaining(text),
    });
  });
});
