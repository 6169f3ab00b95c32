import { mkdirSync } from "node:fs";
import type { Logger } from "pino";
import { programEnvironment } from "#process/program-environment.ts";
import type { runProgram } from "#process/run-program.ts";
import { runtimeFor } from "#process/runtime.ts";
import type { CephPaths } from "../config/ceph-paths.ts";
import type { WriteGuard } from "../disks/device-guard.ts";
import type { Account, Runner, UnitSpec } from "../runner/runner.ts";
import { daemonAccount } from "./accounts.ts";
import { orDiskFull } from "./disk-full.ts";
import type { KeyStore } from "./osd/osd-encryption.ts";

/** What every daemon function needs. */
export interface DaemonDeps {
  readonly paths: CephPaths;
  readonly runner: Runner;
  readonly log: Logger;
  /** Runs a program until it exits. Outside tests, this is `runProgram`. */
  readonly run: typeof runProgram;
  /** The monitors' key store; null while this node knows no cluster. */
  readonly keys: () => KeyStore | null;
  /** Checks each write to a block device before it happens. */
  readonly guard: WriteGuard;
}

/** The name of a daemon's unit, such as `mon.n1` or `osd.3`. */
export function unitName(type: string, id: string | number): string {
  return `${type}.${id}`;
}

/** The process ID of a daemon; null if it is not running. */
export async function daemonPid(
  { runner }: Pick<DaemonDeps, "runner">,
  type: string,
  id: string | number,
): Promise<number | null> {
  return (await runner.status(unitName(type, id)))?.pid ?? null;
}

export function daemonEnvironment(): Readonly<Record<string, string>> {
  // Ceph's own systemd services get the same tcmalloc cache size from /etc/default/ceph.
  return { ...programEnvironment(), TCMALLOC_MAX_TOTAL_THREAD_CACHE_BYTES: "134217728" };
}

/**
 * The argument that makes an OSD skip its disk benchmark for mClock. The argument changes only the option's default, so
 * an operator's setting still applies.
 */
export const skipBenchmark = "--default-osd-mclock-skip-benchmark=true";

/** The unit that runs a daemon in the foreground. The same arguments always give the same spec. */
export function daemonSpec(
  paths: CephPaths,
  type: string,
  id: string | number,
  extra: readonly string[] = [],
  env: Readonly<Record<string, string>> = {},
): UnitSpec {
  return {
    argv: [`ceph-${type}`, "-f", "-i", String(id), "-c", paths.cephConf, ...extra],
    // When an OSD starts after a crash or a reboot, it skips mClock's disk benchmark, which writes 400 MiB. Without
    // this flag, an OSD whose benchmark result was outside mClock's thresholds would repeat the benchmark at every
    // start.
    ...(type === "osd" ? { afterOutage: [skipBenchmark] } : {}),
    env: { ...daemonEnvironment(), ...env },
    cwd: "/",
    stopSeconds: type === "osd" || type === "mon" ? 60 : 20,
  };
}

/**
 * Creates the node's missing directories for Ceph. The calls are synchronous, because usually all directories exist.
 */
export async function ensureCephDirectories(
  paths: CephPaths,
  services: readonly string[] = [],
): Promise<void> {
  for (const path of [paths.conf, paths.data, paths.run, paths.logs, paths.crash, paths.supervisors]) {
    mkdirSync(path, { recursive: true, mode: 0o755 });
  }
  for (const type of ["mon", "mgr", "mds", "osd", ...services]) {
    mkdirSync(`${paths.data}/${type}`, { recursive: true, mode: 0o755 });
  }
}

export interface DaemonOptions {
  readonly args?: readonly string[];
  readonly wrapper?: readonly string[];
  readonly env?: Readonly<Record<string, string>>;
  /** What this daemon's unprivileged user needs in addition to the defaults of `daemonAccount`. */
  readonly needs?: Partial<Pick<Account, "store" | "logs" | "capabilities" | "env">>;
}

/** Starts a daemon, or adopts the running one, which is never restarted. Idempotent. */
export async function startDaemon(
  deps: DaemonDeps,
  type: string,
  id: string | number,
  { args = [], env = {}, needs = {}, wrapper }: DaemonOptions = {},
): Promise<void> {
  const { paths } = deps;
  const unit = unitName(type, id);
  const staleFiles = [paths.adminSocket(type, id)];
  // A manager's spec records its runtime (the Ceph installation in use), because the manager's arguments refer
  // to that runtime's Python modules.
  const spec = {
    ...daemonSpec(paths, type, id, args, env),
    account: daemonAccount(paths, { home: paths.dataDir(type, id), entity: unit, staleFiles, ...needs }),
    ...(wrapper && { wrapper }),
    ...(type === "mgr" && { runtime: runtimeFor(unit) }),
  };
  const { action } = await orDiskFull(unit, () => deps.runner.ensure(unit, spec));
  if (action === "differs") {
    deps.log.info({ unit }, "the daemon is running with outdated arguments until its next restart");
  }
}
