import { isMicrocephError, MicrocephError, messageOf } from "../../../errors/microceph-error.ts";
import { chooseBackup, type Entry, readCatalog, type Sample, sample } from "./catalog.ts";
import type { VerifyResult } from "./contract.ts";
import { helperCommand } from "./helper.ts";
import type { Repository } from "./repository.ts";

/** A check reads one of this many parts of the stored data, and the next check reads the next part. */
const parts = 10;
const mostSamples = 20;

export interface VerifyWork {
  readonly repository: Repository;
  readonly host: string;
  /** The number of earlier checks, or `all`. */
  readonly part: number | "all";
  readonly report: (percent: number, step: string) => void;
}

/** Has restic check the repository, and restores and compares samples of the newest backup. Throws BACKUP_DAMAGED. */
export async function verifyBackup({ repository, host, part, report }: VerifyWork): Promise<VerifyResult> {
  report(0, `opening ${repository.url}`);
  const snapshots = await repository.snapshots();
  const { id } = chooseBackup(snapshots, { id: undefined, ownHost: host, isEverything: false });
  try {
    report(5, part === "all" ? "reading all stored data" : "reading a tenth of the stored data");
    const subset = part === "all" ? "--read-data" : `--read-data-subset=${(part % parts) + 1}/${parts}`;
    // Only the runner deletes data, and never during its own check. A lost member's stale lock could block a new lock.
    await repository.read(["check", subset]);
    const { entries } = await readCatalog(repository, id);
    const missing = entries.find(
      (entry) => !entry.removed && !snapshots.some((one) => one.id === entry.snapshot),
    );
    if (missing !== undefined)
      throw new MicrocephError(
        "BACKUP_DAMAGED",
        `the backup ${id} lacks the original restic snapshot of ${missing.source}. After \`restic repair\` or \`restic copy\`, make a new backup before the check`,
      );
    const chosen = entries
      .filter(({ removed }) => !removed)
      .flatMap((entry) => entry.samples.map((expected) => ({ entry, expected, order: Math.random() })))
      .sort((a, b) => a.order - b.order)
      .slice(0, mostSamples);
    for (const [index, { entry, expected }] of chosen.entries()) {
      report(70 + Math.floor((30 * index) / chosen.length), `restoring a sample of ${entry.source}`);
      await compareSample(repository, entry, expected);
    }
    return { id, samples: chosen.length, read: part === "all" ? "all" : `1/${parts}` };
  } catch (error) {
    // A restic that was killed, for example for lack of memory, has found nothing.
    if (!isMicrocephError(error, "PROGRAM_FAILED") || error.data.exitCode !== 1) throw error;
    throw new MicrocephError("BACKUP_DAMAGED", `restic found errors: ${messageOf(error)}`, { cause: error });
  }
}

async function compareSample(repository: Repository, entry: Entry, expected: Sample): Promise<void> {
  const command = repository.restic("--no-lock", "dump", entry.snapshot, expected.path);
  const restored = await sampleOf(repository, command, expected.path);
  if (restored.sha256 === expected.sha256) return;
  throw new MicrocephError(
    "BACKUP_DAMAGED",
    `a restored sample of ${entry.source} differs from the original`,
  );
}

/** The sample of a command's output. */
export async function sampleOf(
  repository: Repository,
  command: readonly string[],
  path: string,
): Promise<Sample> {
  let last: unknown;
  await repository.run(helperCommand("digest", { command: [...command], path }), {
    onMessage: (message) => {
      last = message;
    },
  });
  return sample.parse(last);
}
