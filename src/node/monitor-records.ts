import type { Text } from "#health/text.ts";

/** Something that the document relies on, but that only Ceph's monitors store, so that their rebuild loses it. */
export interface MonitorRecord {
  /** A path in the key store, a Ceph user, or a manager module. */
  readonly name: string;
  /** A backup's record is restored only if this was the same in the backup's document. */
  readonly version?: string;
  /** The record as a noun, such as "the password of alice". */
  readonly title: Text;
  /** How the owner replaces the record. */
  readonly advice: Text;
  /** The codes of the conditions whose own advice cannot work without the record. */
  readonly causes?: readonly string[];
}
