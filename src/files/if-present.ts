import { readdir } from "node:fs/promises";

/** Returns a handler for `catch` that turns the given system errors into undefined, and throws all others. */
export function ignoring(...codes: readonly string[]): (error: NodeJS.ErrnoException) => undefined {
  return (error) => {
    if (!codes.includes(error.code ?? "")) throw error;
  };
}

export const ignoreMissing: ReturnType<typeof ignoring> = ignoring("ENOENT", "ENOTDIR");

/**
 * The result of a file operation such as `stat(path)`, or undefined if the path does not exist. Any other error, such
 * as EIO, EACCES or EMFILE, says nothing about the file and is thrown.
 */
export function ifPresent<T>(operation: Promise<T>): Promise<T | undefined> {
  return operation.catch(ignoreMissing);
}

/** The names in a directory. A directory that does not exist is empty, but a failed listing throws. */
export async function listIfPresent(directory: string): Promise<string[]> {
  return (await ifPresent(readdir(directory))) ?? [];
}
