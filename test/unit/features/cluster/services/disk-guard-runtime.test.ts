import { mkdirSync, mkdtempDisposableSync, readFileSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { pino } from "pino";
import { expect, it, onTestFinished, vi } from "vitest";
import { DiskGuard } from "#features/cluster/services/system-disk/disk-guard.ts";
import { activateRuntime, systemRuntime } from "#process/runtime.ts";

it("restarts the guard from a newly activated runtime, and sends it the unchanged plan", async () => {
  using directory = mkdtempDisposableSync(join(tmpdir(), "guard-"));
  const events = join(directory.path, "events");
  const activate = (name: string): void => {
    const bin = join(directory.path, name, "bin");
    mkdirSync(bin, { recursive: true });
    const script = `read -r request; while read -r plan; do echo "${name} has a plan"; done; echo "${name} is released"`;
    writeFileSync(join(bin, "../manifest.json"), "{}");
    writeFileSync(join(bin, "ceph"), `#!/bin/sh\nexport PYTHONHOME=${bin}/..\n`, { mode: 0o755 });
    writeFileSync(join(bin, "python3"), `#!/bin/sh\n{ ${script}; } >>${events}\n`, { mode: 0o755 });
    activateRuntime(join(directory.path, name));
  };
  const expectEvents = (...expected: string[]): Promise<void> =>
    vi.waitFor(() => expect(readFileSync(events, "utf8").trim().split("\n").sort()).toEqual(expected), 5_000);
  vi.stubEnv("PATH", process.env.PATH);
  vi.stubEnv("MICROCEPH_ACTIVE_RUNTIME", systemRuntime);
  const guard = new DiskGuard(directory.path, pino({ level: "silent" }), vi.fn(), vi.fn());
  onTestFinished(() => {
    guard.release();
    vi.unstubAllEnvs();
  });
  const role = { supervisors: [], successors: [] };
  const plan = { roles: { microcephd: role, mon: role, mgr: role, mds: role } };

  activate("old");
  guard.apply(plan);
  guard.apply(plan);
  await expectEvents("old has a plan");
  activate("new");
  guard.apply(plan);
  guard.apply(plan);
  await expectEvents("new has a plan", "old has a plan", "old is released");
});
