import { join } from "node:path";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { mayRun, say, worded } from "#health/text.ts";
import { chooseBackup, type Entry, readCatalog, type Sample, sample } from "../catalog.ts";
import type { VerifyResult } from "../contract.ts";
import type { Repository } from "../restic/repository.ts";
import type { Target } from "../targets/stored-targets.ts";
import { CheckYielded, readInSlices, type Slicing, storedBytes } from "./check-slices.ts";

/** A check reads one part of the stored data, and the next check reads the next part. restic allows at most 256 parts. */
const partCounts = [10, 16, 32, 64, 128, 256] as const;
const largestDownloadBytes = 10 * 2 ** 30;
const longestDownloadSeconds = 4 * 3600;
const mostSamples = 20;
const reopenTimeoutMs = 45_000;

export interface VerifyWork {
  readonly repository: Repository;
  readonly host: string;
  /** The number of earlier checks, or `all`. */
  readonly part: number | "all";
  /** How much stored data one part should hold; null or absent if reading costs nothing. */
  readonly budgetBytes?: number | null;
  /** The snapshots that the owner has deleted from the newest backup. */
  readonly forgotten?: readonly string[] | undefined;
  /** Absent if the check neither pauses nor resumes. */
  readonly slicing?: Slicing;
  readonly report: (percent: number, step: string) => void;
}

/** How much stored data one check may download from a target. */
export function checkBudget({ kind, plan }: Pick<Target, "kind" | "plan">): number | null {
  if (kind === "directory") return null;
  return Math.min(
    largestDownloadBytes,
    (plan.limit_bytes ?? Number.POSITIVE_INFINITY) * longestDownloadSeconds,
  );
}

/** The number of parts changes only when the repository doubles, so that successive checks read different data. */
function countParts(bytes: number, budgetBytes: number | null): number {
  if (budgetBytes === null) return partCounts[0];
  return partCounts.find((count) => bytes / count <= budgetBytes) ?? Math.max(...partCounts);
}

/** Has restic check the repository, and restores and compares samples of the newest backup. Throws BACKUP_DAMAGED. */
export async function verifyBackup({
  repository,
  host,
  part,
  budgetBytes = null,
  forgotten = [],
  slicing = { resumed: undefined, remember() {}, shouldYield: () => false, now: Date.now },
  report,
}: VerifyWork): Promise<VerifyResult> {
  report(0, `opening ${repository.url}`);
  const snapshots = await repository.snapshots();
  const { id } = chooseBackup(snapshots, { id: undefined, ownHost: host, isEverything: false });
  const totalBytes = await storedBytes(repository);
  const parts = part === "all" ? 1 : countParts(totalBytes, budgetBytes);
  try {
    // Only the runner deletes data, and never during its own check. A lost member's stale lock could block a new lock.
    // The check fills a cache of its own, which is deleted with the work directory even if restic is killed.
    const cache = `--cache-dir=${join(repository.workDirectory, "cache")}`;
    const index = part === "all" ? 0 : part % parts;
    await readInSlices({ index, parts, totalBytes }, slicing, report, (subset) =>
      repository.run(
        { argv: repository.restic("--no-lock", cache, "check", subset) },
        { stopsWhenInterrupted: true },
      ),
    );
    const catalog = await readCatalog(repository, id);
    const entries = catalog.entries.filter(
      ({ removed, snapshot }) => !removed && !forgotten.includes(snapshot),
    );
    const missing = entries.find((entry) => !snapshots.some((one) => one.id === entry.snapshot));
    if (missing !== undefined)
      throw new MicrocephError(
        "BACKUP_DAMAGED",
        `the backup ${id} lacks the original restic snapshot of ${missing.source}. After \`restic repair\` or \`restic copy\`, make a new backup before the check`,
      );
    const chosen = entries
      .flatMap((entry) => entry.samples.map((expected) => ({ entry, expected, order: Math.random() })))
      .sort((a, b) => a.order - b.order)
      .slice(0, mostSamples);
    for (const [index, { entry, expected }] of chosen.entries()) {
      report(70 + Math.floor((30 * index) / chosen.length), `restoring a sample of ${entry.source}`);
      await compareSample(repository, entry, expected);
    }
    return { id, samples: chosen.length, read: part === "all" ? "all" : `1/${parts}` };
  } catch (error) {
    if (!isMicrocephError(error) || ["BACKUP_DAMAGED", "CANCELLED"].includes(error.code)) throw error;
    const damage = await damageFound(repository);
    if (damage !== undefined)
      throw new MicrocephError("BACKUP_DAMAGED", `restic found errors: ${damage}`, { cause: error });
    throw new MicrocephError(error.code, error.message, {
      cause: error,
      data: { ...error.data, wasDownloading: true },
      hint: say`the backup could not be checked, and no damage was found. Remove the cause, and ${worded(mayRun("open", { words: ["backup", "verify"] }), say`check the backup`)} again`,
    });
  }
}

/**
 * From the third attempt at a part that cannot be downloaded, each attempt also checks one of the later parts, so that
 * one bad file does not hide damage elsewhere. The check still fails until the part itself has been read.
 */
export async function verifyPastInterruptions(
  work: VerifyWork,
  interruptedChecks: number,
  verify = verifyBackup,
): Promise<VerifyResult> {
  const wasInterrupted = (error: unknown): boolean =>
    isMicrocephError(error) && error.data.wasDownloading === true && error.code !== "LEASE_LOST";
  try {
    return await verify(work);
  } catch (error) {
    if (work.part === "all" || interruptedChecks < 2 || !wasInterrupted(error)) throw error;
    // The stored position belongs to the interrupted part.
    const slicing = work.slicing && { slicing: { ...work.slicing, resumed: undefined, remember() {} } };
    await verify({ ...work, ...slicing, part: work.part + interruptedChecks - 1 }).catch((later: unknown) => {
      if (!wasInterrupted(later) && !(later instanceof CheckYielded)) throw later;
    });
    throw error;
  }
}

/** restic calls a repository damaged whenever it cannot read a file, so its complaints have to decide. */
async function damageFound(repository: Repository): Promise<string | undefined> {
  const { findings } = repository;
  if (findings.has("corrupt")) return findings.get("corrupt");
  if (!findings.has("missing")) return findings.has("interrupted") ? undefined : findings.get("unexplained");
  const missing = findings.get("missing");
  // Every file is missing from a disk that was unplugged.
  return repository.read(["cat", "config"], reopenTimeoutMs).then(
    () => missing,
    () => undefined,
  );
}

async function compareSample(repository: Repository, entry: Entry, expected: Sample): Promise<void> {
  const command = repository.restic("--no-lock", "dump", entry.snapshot, expected.path);
  const restored = await sampleOf(repository, command, expected.path);
  if (restored.sha256 === expected.sha256) return;
  throw new MicrocephError(
    "BACKUP_DAMAGED",
    `a restored sample of ${entry.source} differs from the original`,
    { data: { wrongSnapshot: entry.snapshot } },
  );
}

/** The sample of a command's output. */
async function sampleOf(repository: Repository, command: readonly string[], path: string): Promise<Sample> {
  let last: unknown;
  await repository.run(
    { name: "backup.streams:digest", request: { command: [...command], path } },
    {
      onMessage: (message) => {
        last = message;
      },
    },
  );
  return sample.parse(last);
}
