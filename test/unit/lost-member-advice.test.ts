import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it } from "vitest";

const source = join(import.meta.dirname, "../../src");
const removal = /cluster remove \S+ --dead|[rR]un\("removeNode"/;
const takeBack = /cluster take-back|reinstallAndTakeBack/;

/** The files that name only the removal, and why. */
const exceptions = {
  "ceph/plan/quorum-survivor.ts":
    "no monitor answers until the removal, and taking a host back needs a monitor",
  "cli/help-footer.ts": "an example of the syntax",
  "features/lifecycle/members/sql-tables.ts": "names the command that changes a table",
  "features/protection/state-backup/commands.ts": "the earlier lines keep the disks with `disk adopt`",
  "health/remedies.ts": "the command of the remedy",
};

it("advises taking a host back before removing it as dead, which gives up its disks", () => {
  const files = globSync("**/*.{ts,tsx,py}", { cwd: source }).filter((file) =>
    readFileSync(join(source, file), "utf8")
      .split("\n")
      .some((line) => removal.test(line) && !takeBack.test(line.slice(0, line.search(removal)))),
  );
  expect(files.sort()).toEqual(Object.keys(exceptions));
});
