// The reporter under the real vitest, and `.ci/run` with a stand-in for npm.
import { spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { forbidSkips, nameOf, type Report, skipLines, summaryLine } from "#scripts/test/report.ts";
import { runVitest } from "#scripts/test/run-vitest.ts";
import { journey, slowFiles } from "#scripts/test/selection.ts";

const patiently = { timeout: 120_000 };
let directory: string;
beforeEach(() => {
  directory = mkdtempSync(join(tmpdir(), "microceph-report-"));
});
afterEach(() => rmSync(directory, { recursive: true }));

function reportOf(files: Readonly<Record<string, string>>): Promise<Report> {
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, `${name}.test.js`), text);
  return runVitest(["--globals", "--no-isolate"], {
    cwd: directory,
    output: "ignore",
    onProgress: () => undefined,
  });
}

it(
  "reports every way to fail, including a pass on a retry, and the reasons for skips",
  patiently,
  async () => {
    const report = await reportOf({
      hook: `describe("suite", () => { beforeAll(() => { throw new Error("no lab"); }); it("later", () => {}); });`,
      load: `throw new Error("cannot load");`,
      retry: `let tries = 0; it("second time", { retry: 1 }, () => expect(++tries).toBe(2));`,
      skip: `describe.skip("lab (skipped: no namespaces (EPERM))", () => it("forms", () => {})); it("runs", () => {});`,
      stray: `it("leaks", () => { Promise.reject(new Error("uncaught")); return new Promise((end) => setTimeout(end)); });`,
    });
    expect(Object.fromEntries(report.failed.map((one) => [nameOf(one), one.text]))).toEqual({
      "hook.test.js": expect.stringContaining("no lab"),
      "load.test.js": expect.stringContaining("cannot load"),
      "retry.test.js > second time": expect.stringContaining("expected 1 to be 2"),
      "stray.test.js > an error that no test caught": expect.stringContaining("uncaught"),
    });
    expect(skipLines(report).join("\n")).toContain(
      "Skipped, because no namespaces (EPERM):\n    skip.test.js (lab > forms)",
    );
    expect(summaryLine(report)).toBe("2 passed, 4 failed, 2 skipped");
    expect(summaryLine(forbidSkips(report))).toBe("2 passed, 5 failed, 1 skipped");
  },
);

it("fails a run that finds no test", patiently, async () => {
  expect(summaryLine(await reportOf({}))).toBe("0 passed, 1 failed, 0 skipped");
});

it("selects only files that exist", () => {
  const listed = [journey, ...slowFiles];
  expect(listed.filter((file) => !existsSync(join(checkout, file)))).toEqual([]);
});

it.each([
  ["echo 7 passed, 0 failed, 1 skipped", "9 passed, 0 failed, 1 skipped", 0],
  ["echo 6 passed, 1 failed, 0 skipped; exit 1", "8 passed, 1 failed, 0 skipped", 1],
  ["echo crashed", "2 passed, 1 failed, 0 skipped", 1],
])(".ci/run adds the second part to a first part that runs: %s", (first, total, exitCode) => {
  const npm = `#!/bin/sh\nif [ "$4" = --rest ]; then echo 2 passed, 0 failed, 0 skipped; else ${first}; fi\n`;
  writeFileSync(join(directory, "npm"), npm, { mode: 0o755 });
  const env = { PATH: `${directory}:/usr/bin:/bin` };
  const { status, stdout } = spawnSync(join(checkout, ".ci/run"), {
    env,
    encoding: "utf8",
    stdio: ["ignore", "pipe", "inherit"],
  });
  expect([stdout.trim().split("\n").at(-1), status]).toEqual([total, exitCode]);
});
