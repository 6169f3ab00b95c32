import { z } from "zod";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";

/** Runs `cephfs-journal-tool` on one journal of a rank: its metadata journal or its purge queue. */
type JournalTool<Result = { readonly stdout: string }> = (...args: string[]) => Promise<Result>;

const positionsSchema = z.object({ expire_pos: z.number(), write_pos: z.number() });

/** The header as JSON text; null if it is missing or corrupt. */
export async function readHeader(tool: JournalTool): Promise<string | null> {
  try {
    return (await tool("header", "get")).stdout;
  } catch (error) {
    if (printed(error, /Header (?:object not found|could not be read)/)) return null;
    throw error;
  }
}

export async function inspectQueue(tool: JournalTool): Promise<"intact" | "damaged" | "unreadable"> {
  const header = await readHeader(tool);
  if (header === null) return "unreadable";
  const { stdout } = await tool("journal", "inspect");
  if (!stdout.includes("integrity: DAMAGED")) return "intact";
  // A queue that has never had an entry has no object yet, which the tool reports as damage.
  const { expire_pos, write_pos } = parseAnswer("header get", positionsSchema, JSON.parse(header));
  return expire_pos === write_pos && stdout.includes("Objects missing") ? "intact" : "damaged";
}

export async function resetJournal(tool: JournalTool<unknown>, isReadable: boolean): Promise<void> {
  const reset = ["journal", "reset", ...(isReadable ? [] : ["--force"])];
  await tool(...reset, "--yes-i-really-really-mean-it").catch((error: unknown) => {
    // Ceph 16 rejects the confirmation that later releases demand.
    if (!printed(error, /Unknown argument|Too many arguments/)) throw error;
    return tool(...reset);
  });
}

/** True if a tool has failed, and its standard error matches the pattern. */
export function printed(error: unknown, pattern: RegExp): boolean {
  return (
    isMicrocephError(error, "PROGRAM_FAILED") &&
    pattern.test((error.data as { stderr?: string }).stderr ?? "")
  );
}
