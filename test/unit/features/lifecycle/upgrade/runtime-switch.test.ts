import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { afterEach, beforeEach, expect, it } from "vitest";
import { type CephPaths, cephPaths } from "#ceph/config/ceph-paths.ts";
import { ProcessRunner } from "#ceph/runner/process-runner.ts";
import { UnitDirectory } from "#ceph/runner/unit-directory.ts";
import { outdatedUnits } from "#features/lifecycle/upgrade/runtime-switch.ts";

const newer = "/opt/microceph/20-bbbbbbb";
let paths: CephPaths;
let runner: ProcessRunner;

beforeEach(async () => {
  paths = cephPaths(mkdtempSync(join(tmpdir(), "switch-")));
  const backOff = { firstMs: 60_000, mostMs: 60_000, resetMs: 60_000 };
  runner = new ProcessRunner({ directory: paths.supervisors, backOff }, { log: pino({ level: "silent" }) });
  await runner.open();
});
afterEach(async () => {
  for (const { unit } of await runner.list()) await runner.stop(unit);
  await runner.close();
  rmSync(paths.state, { recursive: true });
});

it("reports a daemon that waits for its restart from an earlier runtime", async () => {
  await runner.ensure("osd.1", { argv: ["false"], runtime: "/opt/microceph/20-aaaaaaa" });
  await runner.ensure("osd.2", { argv: ["false"], runtime: newer });
  await expect
    .poll(async () => (await runner.list()).map(({ state }) => state), { timeout: 10_000 })
    .toEqual(["waiting", "waiting"]);
  expect(await outdatedUnits({ runner, paths }, newer)).toEqual(["osd.1"]);
  await runner.stop("osd.1");
  expect(await outdatedUnits({ runner, paths }, newer)).toEqual([]);
});

it("records the runtime of a manager that an earlier version started", async () => {
  const spec = { argv: ["sleep", "1000"], stopSeconds: 2 } as const;
  await runner.ensure("mgr.n1", spec);
  expect((await runner.ensure("mgr.n1", { ...spec, runtime: "/usr" })).action).toBe("unchanged");
  expect((await new UnitDirectory(paths.supervisors, "mgr.n1").spec())?.runtime).toBe("/usr");
});
