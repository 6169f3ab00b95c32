import {
  mkdirSync,
  mkdtempSync,
  readFileSync,
  readlinkSync,
  rmSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { pino } from "pino";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { keptUnits, UnitDirectory } from "#ceph/runner/unit-directory.ts";
import { installedPrograms } from "#features/cluster/restarts/installed-programs.ts";
import { refusedApproval } from "#features/lifecycle/upgrade/runtime-approval.ts";
import { refusalCondition, upgradeBlocker } from "#features/lifecycle/upgrade/runtime-refusal.ts";
import { RuntimeSwitch } from "#features/lifecycle/upgrade/runtime-switch.ts";
import { publishUnfinishedUpdate } from "#features/lifecycle/upgrade/way-back.ts";
import { CephRuntime } from "#node/installation/ceph-runtime.ts";
import { previousPackage } from "#node/installation/previous-package.ts";
import { removeUnusedRuntimes } from "#node/installation/unused-runtimes.ts";
import type { NodeContext } from "#node/node-context.ts";
import { activeRuntime, overrideRuntime, runtimeFor, storeTools } from "#process/runtime.ts";
import { failFile } from "#test/support/failing-files.ts";
import { partialMember } from "#test/support/partial-member.ts";

let root: string;
const at = (path: string): string => join(root, path);
function put(path: string, text: string): void {
  mkdirSync(dirname(at(path)), { recursive: true });
  writeFileSync(at(path), text, { mode: 0o755 });
}
async function open(build: string | null = null): Promise<CephRuntime> {
  const runtime = new CephRuntime(at("state"), { log: pino({ level: "silent" }), steadyNow: () => 0 }, build);
  await runtime.open();
  return runtime;
}
/** Installs a package with these versions, and returns its runtime. */
function install(ceph: string, etcd: string): string {
  const prefix = at(`opt/${ceph}-${etcd}`);
  put(`opt/${ceph}-${etcd}/manifest.json`, JSON.stringify({ prefix, ceph, etcd }));
  vi.stubEnv("MICROCEPH_PACKAGED_RUNTIME", prefix);
  return prefix;
}
function distribution(ceph: string, etcd: string): void {
  put("usr/bin/ceph-mon", `#!/bin/sh\necho ceph version ${ceph}\n`);
  put("usr/bin/etcd", `#!/bin/sh\necho etcd Version: ${etcd}\n`);
}
function voterData(etcd: string): void {
  put("state/etcd/data/member/wal/0.wal", "");
  put("state/etcd/started", etcd);
}
const linked = (): string => readlinkSync(at("state/runtime"));

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "runtime-"));
  const prefix = at("opt/20-bbbbbbb");
  put("opt/20-bbbbbbb/manifest.json", JSON.stringify({ prefix, ceph: "20.2.4", etcd: "3.5.30" }));
  put("state/conf/ceph.conf", "");
  symlinkSync(at("usr"), at("state/runtime"));
  vi.stubEnv("MICROCEPH_PACKAGED_RUNTIME", prefix);
  vi.stubEnv("MICROCEPH_ACTIVE_RUNTIME", undefined);
  vi.stubEnv("PATH", process.env.PATH);
});
afterEach(() => {
  for (const name of ["etcd", storeTools]) overrideRuntime(name, null);
  vi.unstubAllEnvs();
  rmSync(root, { recursive: true });
});

it("keeps a Ceph that fails to report its version, until the new runtime is activated", async () => {
  put("usr/bin/ceph-mon", "#!/bin/sh\nexit 1\n");
  const runtime = await open();
  expect([activeRuntime(), runtime.pending?.ceph]).toEqual([at("usr"), "20.2.4"]);
  await runtime.activatePending();
  expect(readlinkSync(at("state/runtime"))).toBe(at("opt/20-bbbbbbb"));
  expect((await open()).pending).toBeNull();
});

it.each([
  ["a member with Ceph", "20.2.5", () => undefined],
  ["a member with a newer Ceph release installed", "21.2.0", () => undefined],
  ["a voter without Ceph", "20.2.5", () => rmSync(at("state/conf"), { recursive: true })],
])("keeps the runtime of %s until the package has passed its trial", async (_, ceph, prepare) => {
  const previous = install("20.2.4", "3.5.30");
  await open();
  voterData("3.5.30");
  prepare();
  put("state/host-task/trial", "");
  const next = install(ceph, "3.6.11");
  await (await open()).activatePending();
  expect([activeRuntime(), linked()]).toEqual([previous, previous]);
  rmSync(at("state/host-task/trial"));
  await (await open()).activatePending();
  expect(linked()).toBe(next);
});

it("refuses to open the stores of an uninstalled Ceph 16 with Ceph 20", async () => {
  put("state/data/mon/ceph-n1/min_mon_release", "16\n");
  await expect(open()).rejects.toMatchObject({ code: "MISSING_PROGRAM" });
  expect(readlinkSync(at("state/runtime"))).toBe(at("usr"));
});

it.each([
  ["a voter", "20.2.4", () => voterData("3.5.16")],
  ["a voter with a newer Ceph release installed", "21.2.0", () => voterData("3.5.16")],
  ["a voter whose data names no version", "20.2.4", () => voterData("")],
  ["a voter whose record of the version is unreadable", "20.2.4", () => put("state/etcd/started/file", "")],
  ["a member that is not a voter", "20.2.4", () => undefined],
  [
    "a voter of a cluster without Ceph",
    "20.2.4",
    () => [voterData("3.5.16"), rmSync(at("state/conf/ceph.conf"))],
  ],
])("keeps the distribution's etcd 3.5.16 on %s, and names the step to 3.6", async (_, ceph, prepare) => {
  distribution("20.2.4", "3.5.16");
  prepare();
  install(ceph, "3.6.11");
  const runtime = await open();
  await runtime.activatePending();
  expect([linked(), activeRuntime()]).toEqual([at("usr"), at("usr")]);
  const { refusal } = runtime;
  expect(refusal && refusalCondition({ name: "n1", snap: undefined, refusal })).toMatchObject({
    code: "RUNTIME_REFUSED",
    severity: "warning",
  });
  const programs = installedPrograms.parse({
    ceph,
    etcd: "",
    product: "",
    refused_runtime: upgradeBlocker(refusal),
  });
  expect(refusedApproval([{ name: "n1", handle: "n1", programs, problem: "" }])).toContain(
    "provides etcd 3.5.26",
  );
});

it("does not activate a pending runtime that cannot open the data that the node has received since its start", async () => {
  distribution("18.2.7", "3.5.30");
  const runtime = await open();
  expect(runtime.pending?.etcd).toBe("3.5.30");
  distribution("18.2.7", "3.6.11");
  voterData("3.6.11");
  await runtime.activatePending();
  expect([linked(), runtime.pending, runtime.refusal?.program]).toEqual([at("usr"), null, "etcd"]);
});

it("names the intermediate etcd, and starts nothing, if the previous runtime is gone", async () => {
  voterData("3.5.30");
  install("20.2.4", "3.7.0");
  await expect(open()).rejects.toMatchObject({ hint: expect.stringContaining("provides etcd 3.6.11") });
  expect(linked()).toBe(at("usr"));
});

it("leaves a runtime with which an earlier version has stranded the voter, even for an earlier Ceph", async () => {
  voterData("3.5.30");
  rmSync(at("state/runtime"));
  symlinkSync(install("20.2.5", "3.7.0"), at("state/runtime"));
  expect((await open()).refusal).toMatchObject({ isStranded: true, steps: ["3.6.11 or a later 3.6"] });
  const intermediate = install("20.2.4", "3.6.11");
  expect([(await open()).refusal, linked()]).toEqual([null, intermediate]);
  voterData("3.6.11");
  const final = install("20.2.5", "3.7.0");
  await (await open()).activatePending();
  expect([(await open()).refusal, linked()]).toEqual([null, final]);
});

it("deletes an earlier runtime only when no supervisor would restart a daemon from it", async () => {
  for (const name of ["20-aaaaaaa", "20-ccccccc", "packaged", "mine"]) put(`opt/${name}/file`, "");
  put("state/supervisors/osd.1/run.sh", `exec env PATH=${at("opt/20-ccccccc")}/bin ceph-osd`);
  expect(await removeUnusedRuntimes(at("state/supervisors"), at("opt"))).toEqual([at("opt/20-aaaaaaa")]);
});

it("does not switch to another release if the link to its runtime cannot be read", async () => {
  using _ = failFile("readlink", at("state/runtime"));
  await expect(open()).rejects.toThrow("EIO");
  expect(linked()).toBe(at("usr"));
});

it("follows the cluster to a new series of etcd only after its approval, and warns until then", async () => {
  distribution("20.2.4", "3.5.30");
  voterData("3.5.30");
  const next = install("20.2.4", "3.6.11");
  const cephRuntime = await open();
  await cephRuntime.readVersions();
  const settings: Record<string, string> = { "upgrade.approved-release": "20" };
  const cluster = partialMember({ document: { view: () => ({ settings }) } });
  const log: NodeContext["log"] = pino({ level: "silent" });
  const node = {
    cluster,
    cephRuntime,
    versions: cephRuntime.versions,
    log,
    settings: { name: "n1", stateDir: at("state") },
  };
  const runtimeSwitch = new RuntimeSwitch(node as NodeContext);
  await runtimeSwitch.follow();
  expect(linked()).toBe(at("usr"));
  expect(runtimeSwitch.conditions()).toMatchObject([{ code: "UPGRADE_PENDING", severity: "warning" }]);
  settings["upgrade.approved-etcd"] = "3.6";
  await runtimeSwitch.follow();
  expect(linked()).toBe(next);
});

/** Does what `host-task` does around the starts of the new microcephd. */
async function rollOut(previous: string, build: string, duringTrial?: () => void): Promise<CephRuntime> {
  put("state/host-task/trial", "");
  put("state/host-task/progress", `phase=trial\nprevious=${previous}\n`);
  put("state/host-task/previous.deb", `package ${previous}`);
  await open(build);
  duringTrial?.();
  rmSync(at("state/host-task"), { recursive: true });
  return open(build);
}

async function runFirstBuild(): Promise<string> {
  const runtime = install("20.2.4", "3.5.30");
  await open("1");
  voterData("3.5.30");
  return runtime;
}

it("keeps the last working package and runtime through two updates, until one succeeds", async () => {
  const first = await runFirstBuild();
  install("20.2.5", "3.5.30");
  await rollOut("1", "2");
  const third = install("20.2.6", "3.5.30");
  const runtime = await rollOut("2", "3", () => expect(runtimeFor("etcd")).toBe(third));
  expect([activeRuntime(), linked(), runtime.candidate?.runtime]).toEqual([first, first, third]);
  expect(readFileSync(previousPackage(at("state"))?.file ?? "", "utf8")).toBe("package 1");
  await runtime.finishUpdate();
  expect([activeRuntime(), linked(), previousPackage(at("state"))]).toEqual([third, third, null]);
});

it("starts a newer etcd only after the trial, and keeps it when the update is undone", async () => {
  const first = await runFirstBuild();
  const second = install("20.2.4", "3.5.31");
  await rollOut("1", "2", () => expect(runtimeFor("etcd")).toBe(first));
  expect(runtimeFor("etcd")).toBe(second);
  voterData("3.5.31");
  install("20.2.4", "3.5.30");
  expect((await rollOut("2", "1")).isUpdateUnfinished).toBe(false);
  expect([activeRuntime(), runtimeFor("etcd")]).toEqual([first, second]);
});

it("uses nothing of a new series that the daemons have not tried, even if it is approved", async () => {
  const first = await runFirstBuild();
  install("21.2.0", "3.6.11");
  await (await rollOut("1", "2")).activatePending();
  expect([activeRuntime(), runtimeFor("etcd")]).toEqual([first, first]);
});

it("shows earlier versions the newer Ceph once it may open a store, but keeps the gateways off it", async () => {
  const first = await runFirstBuild();
  const second = install("20.2.5", "3.5.30");
  await (await rollOut("1", "2")).beforeStoreOpens();
  await open("2");
  expect([activeRuntime(), linked()]).toEqual([first, second]);
});

it("returns all but monitors and OSDs to an earlier Ceph fix that is installed by hand", async () => {
  const newer = install("20.2.5", "3.5.30");
  const units = ["mon.n1", "osd.1", "smb.n1", "mds.n1"].map(
    (unit) => new UnitDirectory(at("state/supervisors"), unit),
  );
  await open("2");
  for (const unit of units) await unit.write({ argv: ["true"] });
  const older = await runFirstBuild();
  for (const unit of units) await unit.write({ argv: ["true"] });
  const usesOlder = units.map(({ path }) => readFileSync(join(path, "run.sh"), "utf8").includes(older));
  expect(usesOlder).toEqual([false, false, true, true]);
  expect([...(await keptUnits(at("state/supervisors"))).keys(), runtimeFor(storeTools)]).toEqual([
    "mon.n1",
    "osd.1",
    newer,
  ]);
});

/** An unfinished update whose newer Ceph has opened the monitor's store. */
async function tryNewerMonitor(): Promise<UnitDirectory> {
  await runFirstBuild();
  const runtime = install("20.2.5", "3.5.30");
  await (await rollOut("1", "2")).beforeStoreOpens();
  const monitor = new UnitDirectory(at("state/supervisors"), "mon.n1");
  await monitor.write({ argv: ["true"], runtime });
  return monitor;
}

it("keeps a monitor on the newer Ceph when it moves to another address, also after a crash", async () => {
  const monitor = await tryNewerMonitor();
  await monitor.remove();
  overrideRuntime(storeTools, null);
  await open("2");
  await monitor.write({ argv: ["true"] });
  expect(await monitor.requiredRuntime()).toBe(at("opt/20.2.5-3.5.30"));
});

it.each([
  ["20.2.6", "20.2.6"],
  ["21.2.0", "20.2.5"],
])("restarts a failed monitor, after Ceph %s was installed by hand, with %s", async (installed, used) => {
  const monitor = await tryNewerMonitor();
  install(installed, "3.5.30");
  await (await open("3")).withCorrectedVersion("mon.n1", () => monitor.write({ argv: ["true"] }));
  expect(await monitor.requiredRuntime()).toBe(at(`opt/${used}-3.5.30`));
});

it("publishes an unfinished update with the daemons that cannot return, and recommends no upgrade itself", async () => {
  await tryNewerMonitor();
  const reports: unknown[] = [];
  const cluster = {
    deps: { store: new Map(), cephNode: { deps: { paths: cephPaths(at("state")) } } },
    document: { view: () => ({ nodes: {}, settings: {} }) },
    reconcilers: { report: (_: unknown, update: unknown) => reports.push(update) },
  };
  const node = { cluster, cephRuntime: await open("2"), settings: { name: "n1", stateDir: at("state") } };
  await publishUnfinishedUpdate(node as never);
  expect(reports).toMatchObject([{ previous_build: "1", kept_units: ["mon.n1"] }]);
  expect(new RuntimeSwitch(node as never).conditions()).toEqual([]);
});
