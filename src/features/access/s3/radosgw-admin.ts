import type { Pool } from "#ceph/command/commands.ts";
import { adminConnection } from "#ceph/command/rbd.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { Call } from "#node/call.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { placedOn } from "#node/services/placed-report.ts";
import { type RunOptions, runProgram } from "#process/run-program.ts";
import { s3Kind } from "./kind.ts";

/** Runs `radosgw-admin` and parses the JSON that it prints. */
export type RadosgwAdmin = (args: readonly string[], deadlineMs: number) => Promise<unknown>;

export const adminTimeoutMs = 100_000;
/**
 * The time for one attempt to remove a bucket with its objects. After it, the remaining objects are counted and the
 * removal continues.
 */
const roundTimeoutMs = 120_000;

/** Whether a gateway has finished its deployment. */
export function hasGateway(cluster: Call["cluster"]): boolean {
  return placedOn(cluster, s3Kind).some(([, gateway]) => gateway !== undefined && !gateway.open);
}

/** Even to read, `radosgw-admin` watches an object in the log pool, and that is a write, which waits in a full pool. */
export function isAdminBlocked(pools: readonly Pool[]): boolean {
  return pools.some(({ name, isFull }) => isFull && name.endsWith(".rgw.log"));
}

/** The result throws GATEWAY_NEEDED if no gateway is deployed. */
export function radosgwAdminOf({ cluster, signal }: Pick<Call, "cluster" | "signal">): RadosgwAdmin {
  return async (args, deadlineMs) => {
    // Without a gateway, `radosgw-admin` would create the pools itself, and wait for OSDs that may not exist.
    if (!hasGateway(cluster)) {
      throw new MicrocephError("GATEWAY_NEEDED", "no S3 gateway is running yet");
    }
    const paths = pathsOf(cluster);
    return runRadosgwAdmin([...args, ...adminConnection(paths)], { deadlineMs, signal });
  };
}

const readingVerbs: readonly string[] = ["list", "info", "stats"];

/**
 * Ceph 20's `radosgw-admin` occasionally crashes. A command that only reads is then run once more. Any other command
 * may have taken effect, so it is not repeated.
 */
export async function runRadosgwAdmin(
  args: readonly string[],
  options: Pick<RunOptions, "deadlineMs" | "signal">,
): Promise<unknown> {
  const [subject, verb = ""] = args;
  const isReading = readingVerbs.includes(verb);
  for (let attempt = 1; ; attempt += 1) {
    try {
      const { stdout } = await runProgram("radosgw-admin", [...args, "--format=json"], options);
      return stdout.trim() === "" ? null : JSON.parse(stdout);
    } catch (error) {
      if (
        !isMicrocephError(error, "PROGRAM_FAILED") ||
        (error.data.signal !== "SIGABRT" && error.data.signal !== "SIGSEGV")
      )
        throw error;
      if (isReading && attempt === 1) continue;
      const effect = isReading ? "" : ", and may or may not have made the change";
      throw new MicrocephError("PROGRAM_FAILED", `\`radosgw-admin ${subject} ${verb}\` crashed${effect}`, {
        cause: error,
      });
    }
  }
}

/**
 * Repeats a removal that times out, as long as each round leaves fewer objects. `remaining` returns undefined once the
 * removal is complete.
 */
export async function removeInRounds(
  run: RadosgwAdmin,
  args: readonly string[],
  remaining: () => Promise<number | undefined>,
  progress: (objects: number) => void,
): Promise<void> {
  let before = Number.POSITIVE_INFINITY;
  for (;;) {
    try {
      await run(args, roundTimeoutMs);
      return;
    } catch (error) {
      const objects = await remaining();
      if (objects === undefined) return;
      if (!isMicrocephError(error, "DEADLINE_EXCEEDED") || objects >= before) throw error;
      before = objects;
      progress(objects);
    }
  }
}
