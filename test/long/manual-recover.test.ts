// docs/guide/disasters.md and docs/recover.md: a cluster is backed up, its only host is lost, and another one becomes
// the cluster. Real Ceph.
import { existsSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { LabCluster } from "#test/lab/support/cluster.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { shownLines, typeLines } from "#test/lab/support/manual.ts";
import { type ManualLab, manualLab } from "#test/lab/support/manual-lab.ts";

const damagedRank = "test/lab/support/damaged-rank-tests.ts";

/** Commands that need the loss of more than this lab has, and the tests that bring it about and type them. */
const elsewhere = {
  "microceph cluster recover --dry-run": "test/lab/recovery.test.ts",
  "microceph cluster recover --lost n2 --lost n3": "test/lab/recovery.test.ts",
  "microceph cluster recover --monitors-from-osds --dry-run": "test/long/monitor-stores.test.ts",
  "microceph cluster recover --monitors-from-osds --yes-i-really-mean-it": "test/long/monitor-stores.test.ts",
  "microceph cluster recover --rolled-back --dry-run": "test/long/rolled-back.test.ts",
  "microceph cluster recover --rolled-back --yes-i-really-mean-it": "test/long/rolled-back.test.ts",
  "microceph cluster recover --file-system shares": damagedRank,
  "microceph backup verify --all": damagedRank,
  "microceph share remove photos": damagedRank,
  "microceph fs remove shares --yes-i-really-mean-it": damagedRank,
  "microceph backup restore": damagedRank,
  "microceph backup restore --from /dev/sdb --yes": "test/long/backup-rebuild.test.ts",
} as const;

labSuite("a backup of a cluster that is lost", () => {
  let made: ManualLab | undefined;
  let lab: Lab;
  let cluster: LabCluster;
  let folder: string;

  beforeAll(async () => {
    made = await manualLab("manual-recover", { nodes: 2, bare: true });
    ({ lab, cluster, folder } = made);
    await lab.start("n1");
    await cluster.run("n1", "cluster", "bootstrap");
  });
  afterAll(() => made?.end());

  it("is made and restored as the page has it", async () => {
    const cluster = (await lab.mesh("n1")).cluster?.id;
    const at = (line: string): string => `cd ${folder} && ${line.replace("/media/usb", folder)}`;
    const restore = "microceph cluster restore /media/usb/cluster.backup --passphrase-file passphrase";
    const lines = [...shownLines("guide/disasters.md"), ...shownLines("recover.md")];
    const faults = await typeLines(lab, lines, {
      ...Object.fromEntries(lines.map(({ text }) => [text, { as: at(text) }])),
      ...Object.fromEntries(Object.entries(elsewhere).map(([line, left]) => [line, { left }])),
      [restore]: {
        first: async () => {
          await lab.kill("n1", "all");
          await lab.start("n2");
        },
        on: ["n2"],
        as: at(restore),
      },
    });
    expect(faults).toEqual([]);
    expect((await lab.mesh("n2")).cluster?.id).toBe(cluster);
  });

  it("names tests that there are for what it leaves out", () => {
    for (const file of Object.values(elsewhere)) {
      const path = join(import.meta.dirname, "../..", file);
      expect(existsSync(path) && readFileSync(path, "utf8")).toMatch(
        /"recover"|cluster recover |backup restore .*--from/,
      );
    }
  });
});
