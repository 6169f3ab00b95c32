import { mkdirSync, mkdtempSync, readlinkSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { pino } from "pino";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { CephRuntime } from "../../../src/node/ceph-runtime.ts";
import { removeUnusedRuntimes } from "../../../src/node/unused-runtimes.ts";
import { activeRuntime } from "../../../src/process/runtime.ts";

let root: string;
const at = (path: string): string => join(root, path);
function put(path: string, text: string): void {
  mkdirSync(dirname(at(path)), { recursive: true });
  writeFileSync(at(path), text, { mode: 0o755 });
}
async function open(): Promise<CephRuntime> {
  const runtime = new CephRuntime(at("state"), { log: pino({ level: "silent" }), steadyNow: () => 0 });
  await runtime.open();
  return runtime;
}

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

it("refuses to open the stores of an uninstalled Ceph 16 with Ceph 20", async () => {
  put("state/data/mon/ceph-n1/min_mon_release", "16\n");
  await expect(open()).rejects.toMatchObject({ code: "MISSING_PROGRAM" });
  expect(readlinkSync(at("state/runtime"))).toBe(at("usr"));
});

it("deletes an earlier runtime only when no supervisor would restart a daemon from it", async () => {
  for (const name of ["20-aaaaaaa", "20-ccccccc", "packaged", "mine"]) put(`opt/${name}/file`, "");
  put("state/supervisors/osd.1/run.sh", `exec env PATH=${at("opt/20-ccccccc")}/bin ceph-osd`);
  expect(await removeUnusedRuntimes(at("state/supervisors"), at("opt"))).toEqual([at("opt/20-aaaaaaa")]);
});
