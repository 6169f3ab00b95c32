import type { OsdDevice } from "#state/document/cluster-document.ts";

export interface IoError {
  /** Milliseconds since the epoch. */
  readonly at: number;
  readonly role: OsdDevice["role"];
}

/**
 * A line of KernelDevice.cc with one of the errors that Ceph attributes to the device (EIO, ENODATA, EILSEQ,
 * ETIMEDOUT, ENOLINK, EREMOTEIO). The dump after a crash repeats such lines with a prefix, so they do not match again.
 */
const errorLine =
  /^(\d\S+) \S+ +-1 bdev\(\S+ \S*?block(?:\.(db|wal))?\) .*\((?:5|61|67|84|110|121)\) [A-Z]/gm;

/**
 * BlueStore has read data that differs from what it wrote. A deep scrub of a pool with one copy reports "ok" all the
 * same, so this line is the only trace. BlueStore logs each of its attempts, and a single failure can be the kernel's
 * fault (ceph/ceph#23273), so the line must repeat for the same location.
 */
const checksumLine = /^(\d\S+) \S+ +-1 bluestore\(\S+\) _verify_csum bad .*device location (\S+)/gm;

/** The errors that an OSD has logged for its devices. */
export function ioErrorsIn(log: string): IoError[] {
  const attempts = Map.groupBy(log.matchAll(checksumLine), ([, , location]) => location);
  return [...log.matchAll(errorLine), ...[...attempts.values()].flatMap((lines) => lines.slice(1, 2))]
    .sort((a, b) => a.index - b.index)
    .map(([, time = "", role]) => ({
      at: Date.parse(time),
      role: role === "db" || role === "wal" ? role : "data",
    }));
}
