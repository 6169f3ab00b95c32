import type { Program } from "#process/programs.ts";
import { runProgram } from "#process/run-program.ts";

export interface ProgramVersions {
  /** Empty when not installed. */
  readonly ceph: string;
  readonly etcd: string;
}

const deadlineMs = 10_000;

/** The output of the binary's `--version`; empty if the binary is not installed. */
async function versionOutput(program: Program, runtime?: string): Promise<string> {
  const options = { deadlineMs, ...(runtime !== undefined && { env: { PATH: `${runtime}/bin` } }) };
  return (await runProgram(program, ["--version"], options).catch(() => null))?.stdout ?? "";
}

async function versionOf(program: Program, runtime?: string): Promise<string> {
  return /\b\d+\.\d+\.\d+/.exec(await versionOutput(program, runtime))?.[0] ?? "";
}

/** The version that etcd reports; empty if etcd is not installed. */
export function etcdVersion(): Promise<string> {
  return versionOf("etcd");
}

/** Ceph's full version line, from the active runtime unless another is named; empty if Ceph is not installed. */
export async function cephBuild(runtime?: string): Promise<string> {
  return (await versionOutput("ceph-mon", runtime)).split("\n")[0]?.trim() ?? "";
}

/** The versions that the binaries report, from the active runtime unless another is named. */
export async function programVersions(runtime?: string): Promise<ProgramVersions> {
  const [ceph, etcd] = await Promise.all([versionOf("ceph-mon", runtime), versionOf("etcd", runtime)]);
  return { ceph, etcd };
}

/**
 * How long the versions are cached. A node that joins a cluster or starts as a member reads them twice within
 * moments.
 */
const freshMs = 10_000;

/** Returns a cached form of `programVersions`. The cache applies only if both Ceph and etcd are installed. */
export function recentVersions(steadyNow: () => number): () => Promise<ProgramVersions> {
  let last: { readonly at: number; readonly asked: Promise<ProgramVersions> } | undefined;
  return async () => {
    const recent = last !== undefined && steadyNow() - last.at < freshMs ? await last.asked : undefined;
    if (recent?.ceph && recent.etcd) return recent;
    last = { at: steadyNow(), asked: programVersions() };
    return last.asked;
  };
}
