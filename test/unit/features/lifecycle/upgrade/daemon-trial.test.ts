import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { type CephPaths, cephPaths } from "#ceph/config/ceph-paths.ts";
import { ProcessRunner } from "#ceph/runner/process-runner.ts";
import { tryRuntime } from "#features/lifecycle/upgrade/daemon-trial.ts";
import { inTrialOrder } from "#features/lifecycle/upgrade/trial-plan.ts";
import { waitUntil } from "#process/wait-until.ts";

let paths: CephPaths;
let runner: ProcessRunner;
/** Whether each restart of the last trial was planned. */
let planned: boolean[];
const answerFile = (): string => join(paths.state, "answer");
const answer = (): string => readFileSync(answerFile(), "utf8").trim();

/** A runtime whose daemon answers with the runtime's name, unless `fault` prevents that. */
function runtimeWith(name: string, ceph: string, fault = ""): string {
  const prefix = join(paths.state, name);
  mkdirSync(join(prefix, "bin"), { recursive: true });
  writeFileSync(join(prefix, "manifest.json"), JSON.stringify({ prefix, ceph, etcd: "" }));
  const script = `#!/bin/sh\n${fault}\necho ${name} >${answerFile()}; exec sleep 1000\n`;
  writeFileSync(join(prefix, "bin/daemon"), script, { mode: 0o755 });
  return prefix;
}

async function restart(unit: string, signal: AbortSignal = new AbortController().signal): Promise<void> {
  await runner.stop(unit);
  writeFileSync(answerFile(), "");
  await runner.ensure(unit, { argv: ["daemon"] });
  await waitUntil("an answer", async () => answer() || undefined, { deadlineMs: 60_000, signal });
}

async function tryNew(unit: string, ceph: string, fault: string, answerMs = 60_000): Promise<void> {
  await restart(unit);
  planned = [];
  await tryRuntime(
    { paths, runner },
    {
      title: unit,
      units: [unit],
      answerMs,
      mayKill: true,
      restart: (signal, options) => {
        planned.push(options?.isPlanned ?? false);
        return restart(unit, signal);
      },
      answers: async () => answer() !== "",
      lostShares: async () => (answer() === "no module" ? ["photos"] : []),
    },
    { runtime: runtimeWith("new", ceph, fault), signal: new AbortController().signal },
  );
}

beforeEach(async () => {
  paths = cephPaths(mkdtempSync(join(tmpdir(), "trial-")));
  const backOff = { firstMs: 100, mostMs: 5000, resetMs: 60_000 };
  runner = new ProcessRunner({ directory: paths.supervisors, backOff }, { log: pino({ level: "silent" }) });
  await runner.open();
  vi.stubEnv("MICROCEPH_ACTIVE_RUNTIME", runtimeWith("old", "20.2.4"));
});
afterEach(async () => {
  vi.unstubAllEnvs();
  for (const { unit } of await runner.list()) await runner.stop(unit);
  await runner.close();
  rmSync(paths.state, { recursive: true });
});

it("leaves a working daemon on the new runtime, until its next start", async () => {
  await tryNew("smb.n1", "20.2.5", "");
  expect(answer()).toBe("new");
  await restart("smb.n1");
  expect(answer()).toBe("old");
});

it.each([
  ["smb.n1", "20.2.5", "exit 7", 60_000, "keeps exiting with status 7"],
  ["rgw.n1", "20.2.5", "(sleep 0.3; kill $$) &", 60_000, "keeps exiting"],
  ["nfs.n1", "20.2.5", "trap '' TERM; exec sleep 1000", 300, "did not answer"],
  ["osd.1", "20.2.4", "exit 7", 60_000, "keeps exiting"],
])("returns %s from Ceph %s after `%s`", async (unit, ceph, fault, answerMs, cause) => {
  await expect(tryNew(unit, ceph, fault, answerMs)).rejects.toThrow(cause);
  expect(planned).toEqual([true, false]);
  expect(answer()).toBe("old");
});

it("returns a gateway that answers but cannot open a share", async () => {
  const fault = `echo no module >${answerFile()}; exec sleep 1000`;
  await expect(tryNew("smb.n1", "20.2.4", fault, 3000)).rejects.toThrow("runs the previous version again");
  expect(answer()).toBe("old");
});

it("does not return an OSD from a newer Ceph", async () => {
  await expect(tryNew("osd.1", "20.2.5", "exit 7")).rejects.toThrow("cannot return");
  expect(answer()).toBe("");
});

it.each([
  ["20.2.4", "ingress.n2 ingress.n1 smb.n1 rgw.n1 mon.n1 osd.n1 mds.n2 mds.n1"],
  ["20.2.5", "ingress.n2 ingress.n1 smb.n1 mon.n1 osd.n1 mds.n2 mds.n1 rgw.n1"],
])("orders the trials from Ceph 20.2.4 to %s", (version, expected) => {
  const steps = expected
    .split(" ")
    .sort()
    .map((name) => {
      const [type = "", id = ""] = name.split(".");
      return { type, id, host: id };
    });
  const daemons = [{ type: "mds", id: "n1", host: "n1", running: "20.2.4", active: true, down: false }];
  const services = ["rgw", "smb", "ingress"].map((type) => ({
    type,
    isCephs: type === "rgw",
    providesVirtualIp: type === "ingress",
  }));
  const order = inTrialOrder(steps, { daemons, installed: new Map([["n1", version]]) }, services, ["n1"]);
  expect(order.map(({ type, id }) => `${type}.${id}`).join(" ")).toBe(expected);
});
