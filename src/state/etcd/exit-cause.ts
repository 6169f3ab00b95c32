/**
 * Why etcd exited. After `crashed`, it is restarted. `removed` means that the cluster has removed this member.
 * `data-lost` means that its data is missing, torn or from another cluster, so the member must leave and rejoin as a
 * learner.
 */
export type ExitCause = "stopped" | "crashed" | "removed" | "data-lost";

const removed = /permanently removed from the cluster/;
const dataLost = [
  /has already been bootstrapped/,
  /cluster ID mismatch/i,
  /mismatch(ed)? member ID|member count is unequal|unmatched member/i,
  /\bcrc mismatch|checksum error|invalid database|version mismatch|file size too small/i,
  /\bwal: |failed to (read WAL|open WAL|recover)|failed to find.*snap|db file/i,
  /snap: |snapshot (file|db)|backend/i,
  /unmarshal|proto: |unexpected EOF/i,
  // etcd prints this if the first record of its write-ahead log has no member ID.
  /cannot use none as id/,
  /freelist|freepages|invalid page|page \d+/i,
  /found data inconsistency|corrupt/i,
  /out of range/i,
];
/** Errors that are caused by a temporary problem of the host, and leave the data intact. */
const transient =
  /no space left on device|disk quota exceeded|input\/output error|read-only file system|too many open files|cannot allocate memory|permission denied|operation not permitted|resource temporarily unavailable/i;

/**
 * Classifies an exit by the last lines of etcd's log (zap JSON, and Go panics). Only fatal lines count, because
 * warnings about other members use the same words.
 */
export function exitCauseOf(log: string): Exclude<ExitCause, "stopped"> {
  const lines = log.split("\n");
  if (lines.some((line) => removed.test(line) && /server error|"level":"(fatal|panic)"/.test(line))) {
    return "removed";
  }
  const fatal = fatalLines(lines);
  if (fatal === "" || transient.test(fatal)) return "crashed";
  return dataLost.some((pattern) => pattern.test(fatal)) ? "data-lost" : "crashed";
}

/** The fatal lines of the log, or "" if there are none. */
export function fatalLines(lines: readonly string[]): string {
  return (
    lines
      .filter((line) => /"level":"(fatal|panic|dpanic)"|^(panic|fatal error): /.test(line))
      // Remove the stack trace and the caller from each line. They contain the names of etcd's source files, which
      // could falsely match the regular expressions that detect damaged data.
      .map((line) => line.replace(/"stacktrace":".*$/, "").replace(/"caller":"[^"]*",?/, ""))
      .join("\n")
      .slice(-4000)
  );
}
