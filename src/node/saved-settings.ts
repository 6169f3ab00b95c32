import type { SavedView } from "#state/document/saved-document.ts";

/** What a backup holds of the configuration of another cluster, which this cluster is being rebuilt from. */
export interface SavedConfiguration extends SavedView {
  /** The collections of the secret store, by name. The backups of earlier versions lack some. */
  readonly secrets: Readonly<Record<string, unknown>>;
  /** Whether a share of this cluster has been filled from a backup. */
  isRestoredShare(name: string): boolean;
}

/** A saved setting that a restore brings back once the owner has confirmed it. */
interface RestorableSetting {
  /** The setting's name in the output, such as `alert:phone`. */
  readonly source: string;
  /** What the owner confirms, such as "the alert channel phone, which sends to ntfy.sh". It contains no secret. */
  readonly title: string;
  /** A sentence about the access that the setting grants. */
  readonly access?: string;
  /** The source of data that has to be restored first, or `*` for all data. Other settings precede the data. */
  readonly after?: string;
  /**
   * Stores the setting, and never replaces one that the owner has made. It is called again after a crash.
   * @returns null, or why the setting was not restored and what the owner can do
   */
  restore(): Promise<string | null>;
}

/** A saved setting that no restore brings back. */
interface SkippedSetting {
  readonly source: string;
  /** The reason, and what the owner can do. */
  readonly skipped: string;
}

export type SavedSetting = RestorableSetting | SkippedSetting;
