import { join } from "node:path";
import { MicrocephError } from "#errors/microceph-error.ts";
import { withTemporaryFile } from "#files/temporary-file.ts";
import type { Handle } from "#ids/ids.ts";
import type { PlacedMonitor } from "../../plan/moves.ts";
import type { MonitorStore } from "../../plan/quorum-survivor.ts";
import type { DaemonDeps } from "../deps.ts";
import { runBound } from "../run-bound.ts";
import { printedMonitors } from "./mon.ts";

const toolTimeoutMs = 120_000;

/**
 * Reads the committed state from the store of this node's stopped monitor. `ceph-mon --extract-monmap` is not used,
 * because it prefers a newer map that the monitor has received but not committed. Throws PROGRAM_FAILED.
 */
export async function readMonStore(
  deps: DaemonDeps,
  handle: Handle,
  signal?: AbortSignal,
): Promise<MonitorStore & { readonly placed: readonly PlacedMonitor[] }> {
  const home = deps.paths.dataDir("mon", handle);
  const options = {
    deadlineMs: toolTimeoutMs,
    env: { CEPH_CONF: deps.paths.cephConf },
    ...(signal && { signal }),
  };
  const storeTool = async (...args: string[]): Promise<string> =>
    (await runBound(deps, "ceph-monstore-tool", [home, ...args], options)).stdout;
  const keysOf = async (prefix: string): Promise<string[]> => {
    const args = ["rocksdb", join(home, "store.db"), "list", prefix];
    const { stdout } = await runBound(deps, "ceph-kvstore-tool", args, options);
    return stdout
      .split("\n")
      .flatMap((line) => (line.startsWith(`${prefix}\t`) ? line.slice(prefix.length + 1) : []));
  };
  return withTemporaryFile(deps.paths.run, null, async (file) => {
    const lastCommitted = lastCommittedIn(await storeTool("show-versions", "--", "--map-type", "paxos"));
    const proposals = await keysOf("paxos");
    if (!proposals.includes(String(lastCommitted))) throw unreadable("its last commit is missing");
    await storeTool("get", "monmap", "--", "--out", file);
    const { stdout: map } = await deps.run("monmaptool", ["--print", file], options);
    const placed = printedMonitors(map);
    return {
      epoch: numberIn(map, /^epoch (\d+)$/m),
      monitors: placed.map(({ name }) => name),
      placed,
      electsByRank: numberIn(map, /^election_strategy: (\d+)$/m) === 1,
      hasOpenProposal: proposals.includes(String(lastCommitted + 1)),
      isSynchronizing: (await keysOf("mon_sync")).includes("in_sync"),
    };
  });
}

/** The newest version in the output of `ceph-monstore-tool show-versions`. */
export function lastCommittedIn(versions: string): number {
  return numberIn(versions, /^last\s+committed:\s+(\d+)$/m);
}

function numberIn(text: string, pattern: RegExp): number {
  const found = pattern.exec(text)?.[1];
  if (found === undefined) throw unreadable(`no line matches ${pattern.source}`);
  return Number(found);
}

function unreadable(why: string): MicrocephError {
  return new MicrocephError("PROGRAM_FAILED", `could not read the store of this node's monitor: ${why}`);
}
