import { MicrocephError } from "#errors/microceph-error.ts";
import type { Repository } from "../restic/repository.ts";
import { timeLeftEstimator } from "../saving/estimate.ts";
import type { UnfinishedCheck } from "../targets/stored-targets.ts";

// restic's check reports no progress, and cannot be resumed. A long check is therefore a series of shorter ones.

/** A slice takes eight hours at 40 Mbit/s. Each slice also checks the whole index and all directories again. */
const sliceBytes = 128 * 2 ** 30;
/** restic assigns its files to parts by the first byte of their IDs. */
const mostParts = 256;
/** After a longer pause, the finished slices say too little about the present data. */
const longestPauseMs = 7 * 86_400_000;
/** restic's default size of the files in which it stores data. */
const packBytes = 16 * 2 ** 20;

/** Thrown between two slices, so that a backup can run. */
export class CheckYielded extends MicrocephError {
  constructor() {
    super("CANCELLED", "the check has paused for a backup");
  }
}

export interface Slicing {
  readonly resumed: UnfinishedCheck | undefined;
  readonly remember: (progress: UnfinishedCheck) => void;
  readonly shouldYield: () => boolean;
  readonly now: () => number;
}

/** An estimate of the size of the stored data. */
export async function storedBytes(repository: Repository): Promise<number> {
  let bytes = 0;
  const onOutput = (): void => {
    bytes += packBytes;
  };
  await repository.run({ argv: repository.restic("--no-lock", "list", "packs") }, { onOutput });
  return bytes;
}

/**
 * Reads part `index` of `parts` of the stored data, of which the first part has the index 0. Throws CheckYielded.
 * @param read runs restic's check with one argument that selects the data
 */
export async function readInSlices(
  {
    index,
    parts,
    totalBytes,
  }: { readonly index: number; readonly parts: number; readonly totalBytes: number },
  { resumed, remember, shouldYield, now }: Slicing,
  report: (percent: number, step: string) => void,
  read: (selection: string) => Promise<unknown>,
): Promise<void> {
  const part = `${index + 1}/${parts}`;
  const needed = Math.max(
    1,
    Math.min(Math.ceil(totalBytes / parts / sliceBytes), Math.floor(mostParts / parts)),
  );
  const isResumed = resumed?.part === part && Math.abs(now() - Date.parse(resumed.at)) < longestPauseMs;
  const { slices, done: first } = isResumed ? resumed : { slices: needed, done: 0 };
  const timeLeft = timeLeftEstimator(now);
  for (let done = first; done < slices; done += 1) {
    if (done > first && shouldYield()) throw new CheckYielded();
    const position = slices === 1 ? "" : `: slice ${done + 1} of ${slices}${timeLeft(done, slices)}`;
    const data = parts === 1 ? "all stored data" : `1/${parts} of the stored data`;
    report(5 + Math.floor((65 * done) / slices), `reading ${data}${position}`);
    // restic takes the remainder of the byte, so these slices make up exactly the part.
    await read(
      parts * slices === 1
        ? "--read-data"
        : `--read-data-subset=${index + 1 + done * parts}/${parts * slices}`,
    );
    if (done + 1 < slices) remember({ part, slices, done: done + 1, at: new Date(now()).toISOString() });
  }
}

/** Repeats a check that yields, each time after the backup that it has yielded to. */
export async function yieldingToBackups<T>(check: () => Promise<T>, backUp: () => Promise<void>): Promise<T> {
  for (;;) {
    try {
      return await check();
    } catch (error) {
      if (!(error instanceof CheckYielded)) throw error;
    }
    await backUp();
  }
}
