// Ten minutes of `npm run soak`. Real Ceph.
import { randomInt } from "node:crypto";
import { expect } from "vitest";
import { labSuite, rootTest } from "#test/lab/support/lab-suite.ts";
import { faultNames } from "#test/soak/faults.ts";
import { renderReport } from "#test/soak/report.ts";
import { soak } from "#test/soak/soak.ts";

const seed = Number(process.env.SOAK_SEED ?? randomInt(2 ** 31));
const minutes = Number(process.env.SOAK_MINUTES ?? 10);
const calm = Number(process.env.SOAK_CALM ?? 1);
const say = (line: string): void => void process.stdout.write(`${line}\n`);

labSuite("RADOS, RBD, CephFS, S3, NFS and SMB clients under random faults", () => {
  rootTest(
    "read back all that was acknowledged, and see an incident for each lasting fault but none without one",
    "block devices",
    async () => {
      const report = await soak({ minutes, calm, seed, faults: faultNames, say });
      say(renderReport(report));
      expect(report.violations, `repeat with SOAK_SEED=${seed}`).toEqual([]);
      expect(report.outages).not.toEqual([]);
      for (const { kind, counts } of report.clients) expect(counts.read, kind).toBeGreaterThan(10);
    },
    (minutes + calm + 20) * 60_000,
  );
});
