import { z } from "zod";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { shortList } from "#ids/counted.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { Remembers } from "#node/define-job.ts";
import type { FileSystemRepair } from "../contract.ts";

/**
 * A discard of the journal that no repair has reported yet. `restarted` means that the clients have restarted since.
 * `sessions` means that only the clients' sessions were discarded.
 */
export const discardSchema = z.enum(["none", "sessions", "discarded", "restarted"]);
export type Discard = z.infer<typeof discardSchema>;

/** The tables of a rank by their names in `cephfs-table-tool`, and the pointer to the rank's journal. */
export type Table = "pointer" | "inode" | "session" | "snap";

/** The operations on one file system from which a repair is composed. Each of them may be repeated. */
export interface RepairTools {
  /** The ranks that Ceph has marked as damaged. No metadata server touches such a rank. */
  damagedRanks(): Promise<readonly number[]>;
  /** Throws RECOVERY_REFUSED unless all objects of the metadata pool are readable, and their copies agree. */
  checkPool(): Promise<void>;
  /** Copies the metadata pool, which includes the journal, to a file. Returns the file's path. */
  saveMetadata(): Promise<string>;
  /** Lets a metadata server try the damaged ranks again. False if it finds them damaged again. */
  tryStart(): Promise<boolean>;
  isJournalReadable(): Promise<boolean>;
  /** Resets the purge queue, which lists deleted files whose space is still to be freed. False if it is not damaged. */
  resetDamagedQueue(): Promise<boolean>;
  damagedTables(): Promise<readonly Table[]>;
  /** Replaces tables in such a way that a metadata server can still replay the journal. */
  replaceTables(tables: readonly Table[]): Promise<void>;
  /** Writes the readable part of the journal to the directories, notes the discard, and discards the journal. */
  rebuild(): Promise<void>;
  /** The note is stored in Ceph, so that a later repair on any member finds it. */
  readDiscard(): Promise<Discard>;
  noteDiscard(discard: Discard): Promise<void>;
  /** Restarts the cluster's own clients of CephFS. Returns a sentence for each one that did not restart. */
  restartClients(): Promise<string[]>;
  /** Checks the whole file system, and repairs what Ceph can. Returns the paths that remain damaged. */
  scrub(): Promise<string[]>;
}

/** What a repair must still know after a crash. */
export const memorySchema = z.object({
  stage: z.enum(["begun", "rebuilding", "rebuilt", "online"]),
  copy: z.string().nullable(),
  isRebuilt: z.boolean(),
  warnings: z.array(z.string()),
});
export type RepairMemory = z.infer<typeof memorySchema>;
export const begun: RepairMemory = { stage: "begun", copy: null, isRebuilt: false, warnings: [] };

export interface RepairWork extends Remembers<RepairMemory> {
  readonly name: string;
  readonly confirmed: boolean;
  report(progress: number, step: string): void;
}

const mostPaths = 10;
const checkRecentFiles = " The journal was discarded, so check your recent files too.";
const queueWarning =
  "The purge queue was damaged, and has been reset. Recently deleted files may keep using space.";
const snapshotWarning =
  "The snapshot table was damaged, and has been rebuilt. Recently removed snapshots may keep using space.";
const sessionWarning =
  "The session table was damaged, and has been replaced. Mount the file system again on every machine that had mounted it with CephFS or NFS.";

/** What replacing a table can lose. The tables that are not listed are replaced without a confirmation. */
const tableRisks: Partial<Record<Table, string>> = {
  session:
    "Replacing the session table disconnects all clients, which lose the writes that they have not sent yet.",
  snap: "Rebuilding the snapshot table rewrites directories with Ceph's offline tools, which can bring back the names of recently deleted files.",
};

/**
 * Repairs a file system in the order of Ceph's manual (doc/cephfs/disaster-recovery-experts.rst), beginning with the
 * steps that lose nothing. Throws DATA_LOSS_UNCONFIRMED, RECOVERY_REFUSED or FILE_SYSTEM_DAMAGED.
 */
export async function repairFileSystem(tools: RepairTools, work: RepairWork): Promise<FileSystemRepair> {
  const { name, report } = work;
  const isResumed = work.memory !== null;
  let memory = work.memory ?? begun;
  const remember = (change: Partial<RepairMemory>): void => {
    memory = { ...memory, ...change };
    work.remember(memory);
  };
  const isDamaged = async (): Promise<boolean> => (await tools.damagedRanks()).length > 0;
  const rebuild = async (): Promise<void> => {
    await tools.checkPool();
    remember({ stage: "rebuilding" });
    report(40, "recovering what is readable from the journal, and discarding the rest");
    await tools.rebuild().catch((error: unknown) => {
      throw rebuildFailure(name, memory.copy, error);
    });
    remember({ stage: "rebuilt", isRebuilt: true });
    report(60, "starting the file system");
    if (!(await tools.tryStart()))
      throw beyondRepair(name, memory.copy, "it is still damaged with a new journal");
  };
  const startWithNewTables = async (copy: string): Promise<boolean> => {
    const tables = await tools.damagedTables();
    if (tables.length === 0) return false;
    const risks = tables.flatMap((table) => tableRisks[table] ?? []);
    if (risks.length > 0 && !work.confirmed) throw tablesUnconfirmed(name, copy, risks);
    report(30, "replacing the damaged tables, and keeping the journal");
    if (tables.includes("session"))
      await tools.noteDiscard(isJournalDiscard(await tools.readDiscard()) ? "discarded" : "sessions");
    await tools.replaceTables(tables).catch((error: unknown) => {
      throw rebuildFailure(name, memory.copy, error);
    });
    if (tables.includes("snap")) remember({ warnings: [...memory.warnings, snapshotWarning] });
    return tools.tryStart();
  };
  const start = async (): Promise<void> => {
    if (await isDamaged()) {
      report(10, "saving the journal and all other metadata");
      remember({ copy: await tools.saveMetadata() });
    }
    report(25, "trying to start the file system as it is");
    if (await tools.tryStart()) return;
    if (memory.copy === null) throw damagedMeanwhile(name);
    await tools.checkPool();
    if (await tools.resetDamagedQueue()) {
      remember({ warnings: [queueWarning] });
      if (await tools.tryStart()) return;
    }
    if (await startWithNewTables(memory.copy)) return;
    if (!work.confirmed) throw unconfirmed(name, memory.copy, await tools.isJournalReadable());
    await rebuild();
  };
  // The rank stays offline during a rebuild. At any other stage it may have served since the interruption, so that the
  // copy and the confirmation are out of date.
  const resume = async (): Promise<void> => {
    const isOffline = await isDamaged();
    if (isOffline && memory.stage === "rebuilding") return rebuild();
    const mayStart = !isOffline || (memory.stage !== "online" && memory.copy !== null);
    if (!mayStart || !(await tools.tryStart()))
      throw interrupted(name, "the file system is damaged", memory.isRebuilt);
  };

  await tools.checkPool();
  await (isResumed ? resume() : start());
  const discard = await tools.readDiscard();
  remember({ stage: "online", isRebuilt: memory.isRebuilt || isJournalDiscard(discard) });
  if (discard === "discarded" || discard === "sessions") {
    report(70, "restarting the gateways");
    const remount = discard === "sessions" ? [sessionWarning] : [];
    remember({ warnings: [...new Set([...memory.warnings, ...remount, ...(await tools.restartClients())])] });
    await tools.noteDiscard(discard === "sessions" ? "none" : "restarted");
  }
  const { copy, isRebuilt, warnings } = memory;
  report(80, "the file system is online; checking all its files and directories (scrub)");
  const damaged = await tools.scrub().catch(async (error: unknown) => {
    const hasStopped = await isDamaged();
    throw hasStopped ? beyondRepair(name, copy, "the scrub found damage that stopped it again") : error;
  });
  if (isJournalDiscard(discard)) await tools.noteDiscard("none");
  if (damaged.length > 0) throw partlyDamaged(name, damaged, isRebuilt);
  return { name, journal_discarded: isRebuilt, metadata_copy: copy, warnings };
}

function isJournalDiscard(discard: Discard): boolean {
  return discard === "discarded" || discard === "restarted";
}

function repairCommand(name: string): string {
  return `microceph cluster recover --file-system ${shellWord(name)}`;
}

function damagedMeanwhile(name: string): MicrocephError {
  return new MicrocephError("RECOVERY_REFUSED", `Ceph has just found the file system ${name} damaged`, {
    hint: `Run \`${repairCommand(name)}\` again.`,
  });
}

export function interrupted(name: string, why: string, isRebuilt: boolean): MicrocephError {
  return new MicrocephError("RECOVERY_REFUSED", `the repair of ${name} was interrupted, and ${why}`, {
    hint: `Run \`${repairCommand(name)}\` again.${isRebuilt ? checkRecentFiles : ""}`,
  });
}

/** Ceph's tools exit or crash on metadata that they cannot repair. Other failures say nothing about the metadata. */
function rebuildFailure(name: string, copy: string | null, error: unknown): unknown {
  if (!isMicrocephError(error, "PROGRAM_FAILED")) return error;
  const { program = "", signal, stderr = "" } = (error.data ?? {}) as Record<string, string | undefined>;
  const wasKilled = signal !== undefined && signal !== "SIGABRT" && signal !== "SIGSEGV";
  if (program.startsWith("cephfs-") && !wasKilled && !/bad_alloc|couldn't connect/.test(stderr))
    return beyondRepair(name, copy, messageOf(error));
  return new MicrocephError("PROGRAM_FAILED", `the repair of ${name} did not finish: ${messageOf(error)}`, {
    hint: `Run \`${repairCommand(name)} --yes-i-really-mean-it\` again. If this host ran out of memory, use a member that has more.`,
  });
}

function unconfirmed(name: string, copy: string, isJournalReadable: boolean): MicrocephError {
  const kept = isJournalReadable ? "keeps the changes that are still readable" : "can read none of them";
  return needsConfirmation(
    name,
    copy,
    `the file system ${name} does not start with its present journal, which holds its latest changes. The next step discards the journal, and ${kept}. Files that were created or changed recently can be missing or outdated afterwards. If the file system is rarely changed, that can reach back weeks`,
  );
}

function tablesUnconfirmed(name: string, copy: string, risks: readonly string[]): MicrocephError {
  return needsConfirmation(
    name,
    copy,
    `a table of the file system ${name} is damaged. The next step replaces the table, and keeps the journal, which holds the latest changes. ${risks.join(" ")} If the file system still does not start, the journal is discarded too, and recent files can be missing or outdated`,
  );
}

function needsConfirmation(name: string, copy: string, text: string): MicrocephError {
  return new MicrocephError("DATA_LOSS_UNCONFIRMED", text, {
    hint: `This run has not discarded the journal, and the metadata is saved in ${copy}. To continue, run \`${repairCommand(name)} --yes-i-really-mean-it\`.`,
    data: { name, copy },
  });
}

/** The advice for a file system that stays offline. */
export function restoreAdvice(name: string): string {
  return `To restore from a backup, first check the whole backup with \`microceph backup verify --all\`. If the check succeeds, remove each share of the file system with \`microceph share remove SHARE\`, run \`microceph fs remove ${shellWord(name)}\`, and run \`microceph backup restore\`. Without a good backup, do not remove the file system: the contents of its files are still on the disks, and a Ceph expert may be able to recover them.`;
}

function beyondRepair(name: string, copy: string | null, reason: string): MicrocephError {
  return new MicrocephError(
    "FILE_SYSTEM_DAMAGED",
    `the file system ${name} could not be repaired: ${reason}`,
    {
      hint: `${restoreAdvice(name)}${copy === null ? "" : ` The metadata from before this attempt is saved in ${copy}.`}`,
      data: { name, copy },
    },
  );
}

function partlyDamaged(name: string, paths: readonly string[], isRebuilt: boolean): MicrocephError {
  const discarded = isRebuilt ? checkRecentFiles : "";
  return new MicrocephError(
    "FILE_SYSTEM_DAMAGED",
    `the file system ${name} is online, but these paths remain damaged: ${shortList(paths, mostPaths)}`,
    {
      hint: `Restore them with \`microceph backup restore SHARE --path PATH\`.${discarded}`,
      data: { name, paths: [...paths] },
    },
  );
}
