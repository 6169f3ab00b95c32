import { accessSync, constants } from "node:fs";
import { dirname } from "node:path";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";

/** Primary result codes of SQLite (https://www.sqlite.org/rescode.html). */
const sqliteCorrupt = 11;
const sqliteFull = 13;
const sqliteNotADatabase = 26;

function primaryCode(error: unknown): number | undefined {
  const code = (error as { errcode?: unknown } | null)?.errcode;
  return typeof code === "number" ? code & 0xff : undefined;
}

/**
 * Converts an error of SQLite or the file system into STATE_CORRUPT, DISK_FULL or STATE_READ_ONLY. Other errors are
 * returned unchanged.
 */
export function storeError(error: unknown, path: string): unknown {
  if (isMicrocephError(error)) return error;
  const code = primaryCode(error);
  const text = messageOf(error);
  if (code === sqliteCorrupt || code === sqliteNotADatabase) return corrupt(path, text, error);
  const system = (error as { code?: unknown } | null)?.code;
  if (code === sqliteFull || system === "ENOSPC" || system === "EDQUOT") {
    return new MicrocephError("DISK_FULL", `no free space to write ${path}`, {
      data: { path },
      cause: error,
    });
  }
  // SQLite has no specific error for a file system that has become read-only, and reports one of several general I/O
  // errors instead. So check the file system directly.
  return isOnReadOnlyFileSystem(dirname(path)) ? readOnly(dirname(path), error) : error;
}

/**
 * Whether a directory is on a read-only file system. For a directory that does not exist yet, its nearest parent is
 * checked.
 */
export function isOnReadOnlyFileSystem(directory: string): boolean {
  try {
    accessSync(directory, constants.W_OK);
    return false;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    const parent = dirname(directory);
    return code === "ENOENT" && parent !== directory ? isOnReadOnlyFileSystem(parent) : code === "EROFS";
  }
}

export function readOnly(directory: string, cause?: unknown): MicrocephError {
  return new MicrocephError("STATE_READ_ONLY", `${directory} is on a read-only file system`, {
    data: { path: directory },
    cause,
  });
}

/** The STATE_CORRUPT error that names the damaged file and the damage. */
export function corrupt(path: string, detail: string, cause?: unknown): MicrocephError {
  return new MicrocephError("STATE_CORRUPT", `${path} is damaged: ${detail}`, {
    data: { path },
    ...(cause === undefined ? {} : { cause }),
  });
}

/** Runs a synchronous operation on the store, and converts its errors with `storeError`. */
export function withStoreErrors<T>(path: string, work: () => T): T {
  try {
    return work();
  } catch (error) {
    throw storeError(error, path);
  }
}
