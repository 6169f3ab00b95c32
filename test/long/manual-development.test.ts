// docs/development.md: the lab's commands and the first simulation are typed as the page has them, on this machine.
import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { LabHosts } from "#scripts/lab/lab-hosts.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { capture } from "#scripts/lab/run.ts";
import { buildImage, clientRecipe } from "#scripts/vm/image.ts";
import { clientObstacle } from "#test/lab/support/kernel-lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { shownLines, type Typed, typeLines } from "#test/lab/support/manual.ts";

labSuite("the page on development", () => {
  // So that a lab of whoever runs this stays as it is.
  const root = mkdtempSync(join(tmpdir(), "microceph-page-"));
  const shell = (line: string) =>
    capture("sh", ["-c", `cd ${checkout} && ${line}`], {
      deadlineMs: 300_000,
      env: {
        PATH: process.env.PATH ?? "",
        MICROCEPH_LAB_ROOT: root,
        MICROCEPH_LAB_LIST: process.env.MICROCEPH_LAB_LIST ?? "",
      },
    });
  /** The machine has npm; the hosts' tree, in which this runs, has what npm starts. */
  const started = (line: string): string =>
    line.replace(/\bnpm run (?:-s )?(lab|sim) -- /, (_, name) => `sh scripts/${name}.sh `);

  // The client's image can take longer to build than the test may run.
  beforeAll(async () => {
    if (clientObstacle === undefined) await buildImage(clientRecipe);
  }, 30 * 60_000);
  afterAll(async () => {
    await new LabHosts("0", { root }).down();
    rmSync(root, { recursive: true, force: true });
  });

  it("is typed as it stands", async () => {
    const lines = shownLines("development.md");
    const lab = (line: string): string => `npm run -s lab -- ${line}`;
    const after = (...commands: string[]): Typed => ({
      first: async () => {
        for (const command of commands) {
          const { exitCode, stderr } = await shell(started(lab(command)));
          expect([command, exitCode, stderr]).toEqual([command, 0, expect.anything()]);
        }
      },
    });
    const own: Readonly<Record<string, Typed>> = {
      [lab("shell n1")]: { as: `echo hostname | ${started(lab("shell n1"))}` },
      [lab("partition n1,n2 n3")]: after("heal n2"),
      [lab("pause n1")]: after("heal --all"),
      [lab("kill n1 daemon")]: after("resume n1"),
      [lab("kill n1 all")]: after("start n1"),
      // The lab of the two sites is still up.
      [lab("up --nodes 1")]: after("down"),
      "LIFE_MINUTES=30 npm run test:sim -- life/life": { left: "runs other tests" },
      "LIFE_SEED=6 npm run test:long -- long/life": { left: "runs other tests" },
      "npm run sim -- --nodes 100 --hours 1 --loss 10 --partitions 2 --crashes 5": {
        left: "takes minutes; test/sim has the same faults",
      },
      "npm run sim -- --curve 10,30,100,300,1000": { left: "takes minutes; test/sim has a shorter one" },
    };
    const leftOut = (text: string): Typed => {
      if (text.startsWith(lab("fault ")) || text.startsWith(lab("power-cut ")))
        return { left: "needs a lab with faulty disks: lab-faulty-disks.test.ts" };
      if (text.startsWith("npm run release "))
        return {
          left: "builds packages, and creates signing keys; test/package publishes and promotes releases",
        };
      return clientObstacle !== undefined && text.includes(lab("client")) ? { left: clientObstacle } : {};
    };
    const faults = await typeLines(
      { exec: async (_host, [, , line = ""]) => shell(line) },
      lines,
      Object.fromEntries(
        lines.map(({ text }) => [text, { as: started(text), ...own[text], ...leftOut(text) }]),
      ),
    );
    expect(faults).toEqual([]);
  });
});
