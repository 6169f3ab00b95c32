// Decides which test file starts next.
import { hasFailed, hasPassed, type Standing } from "./results.ts";
import { isNamed } from "./suite.ts";

/** The assumptions for a file that has never run. */
const assumed = { seconds: 180, processors: 0.9 };
/**
 * The average demand of all running files stays below this multiple of the processors. A lab that runs alone uses about
 * one processor, partly in bursts that only take longer when it must share.
 */
const processorShare = 1.2;
/** Above this load average for each processor, no further file starts, whoever causes the load. One lab causes about 3. */
const highestLoad = 3;
const memoryPerFile = 4 * 2 ** 30;

/**
 * Returns the files to run: those that have failed on other code first, and then those that have not run for longest.
 * A file that has failed on the current code runs again only if it is named.
 * @param rotates whether the files that have passed on the current code run again
 */
export function queueOf(
  standings: readonly Standing[],
  names: readonly string[],
  rotates = false,
): Standing[] {
  const failed = ({ openFailure }: Standing): number => Number(openFailure !== undefined);
  const ended = ({ result }: Standing): number => (result === undefined ? 0 : Date.parse(result.endedAt));
  return standings
    .filter(
      (one) =>
        (!hasFailed(one) && (rotates || !hasPassed(one))) || names.some((name) => isNamed(one.file, name)),
    )
    .sort(
      (a, b) =>
        failed(b) - failed(a) || ended(a) - ended(b) || Number(a.file.exclusive) - Number(b.file.exclusive),
    );
}

export interface Machine {
  readonly processors: number;
  /** The load average of the last minute. */
  readonly load: number;
  readonly freeBytes: number;
}

export interface ScheduleFacts {
  readonly queue: readonly Standing[];
  readonly running: readonly Standing[];
  readonly secondsLeft: number;
  /** Whether a file has started so recently that the load average does not show its load yet. */
  readonly isStarting: boolean;
  /** The most files that may run at once. */
  readonly labs: number;
  readonly machine: Machine;
}

/** Returns the file to start now, if any. While no file runs, undefined means that no file fits into the time left. */
export function nextFile(facts: ScheduleFacts): Standing | undefined {
  const { queue, running, machine } = facts;
  const next = queue.find((one) => expectedSeconds(one) <= facts.secondsLeft);
  if (next === undefined || running.length === 0) return next;
  const together = [...running, next];
  const demand = together.reduce((sum, one) => sum + expectedProcessors(one), 0);
  const fits =
    together.length <= facts.labs &&
    !together.some(({ file }) => file.exclusive) &&
    !facts.isStarting &&
    demand <= processorShare * machine.processors &&
    machine.load <= highestLoad * machine.processors &&
    machine.freeBytes >= memoryPerFile;
  return fits ? next : undefined;
}

function expectedSeconds({ result }: Standing): number {
  return result?.seconds ?? assumed.seconds;
}

function expectedProcessors({ result }: Standing): number {
  return result?.cpuSeconds == null ? assumed.processors : result.cpuSeconds / Math.max(1, result.seconds);
}
