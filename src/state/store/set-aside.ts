import { renameSync } from "node:fs";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { existsNow } from "#files/exists.ts";
import { companionSuffixes, LocalStore, syncParent } from "./local-store.ts";

/** An open store, and the damaged file that was moved aside to open it, if any. */
export interface OpenedStore {
  readonly store: LocalStore;
  /** The damaged file's new path, and what was wrong with it. Null if the file was intact. */
  readonly setAside: { readonly path: string; readonly reason: string } | null;
}

/**
 * Opens the store. A damaged file is moved to `<path>.corrupt-<time>` and a new one is created, so nothing is deleted.
 * Other errors of `LocalStore.open` (DISK_FULL, STATE_TOO_NEW, EACCES) are passed on.
 */
export function openOrSetAside(path: string, now: () => Date = () => new Date()): OpenedStore {
  try {
    return { store: LocalStore.open(path), setAside: null };
  } catch (error) {
    if (!isMicrocephError(error, "STATE_CORRUPT")) throw error;
    const aside = setAside(path, now());
    return { store: LocalStore.open(path), setAside: { path: aside, reason: error.message } };
  }
}

function setAside(path: string, at: Date): string {
  const stamp = at.toISOString().replaceAll(/[-:]/g, "");
  let aside = `${path}.corrupt-${stamp}`;
  for (let n = 2; existsNow(aside); n += 1) aside = `${path}.corrupt-${stamp}-${n}`;
  // Move the database before its write-ahead log. If a crash left the database behind without its log, the database
  // could look intact but be outdated. A log that is left behind is harmless: SQLite discards a log that it finds
  // beside an empty database (pagerOpenWalIfPresent).
  renameSync(path, aside);
  for (const suffix of companionSuffixes) {
    if (existsNow(path + suffix)) renameSync(path + suffix, aside + suffix);
  }
  syncParent(path);
  return aside;
}
