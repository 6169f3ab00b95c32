import type { OsdDevice } from "../../../../state/document/cluster-document.ts";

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

/** The errors that an OSD has logged for its devices. */
export function ioErrorsIn(log: string): IoError[] {
  return [...log.matchAll(errorLine)].map(([, time = "", role]) => ({
    at: Date.parse(time),
    role: role === "db" || role === "wal" ? role : "data",
  }));
}
