import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { readTail } from "#files/tail.ts";
import { quoteLog } from "#health/log-quote.ts";
import { withoutSecrets } from "#process/redact.ts";
import type { DaemonDeps } from "./deps.ts";

/**
 * A daemon's last error as a quotation, from the end of its supervisor's log; null if the log has no error.
 * @param since ignores what was logged before this time, in milliseconds since the epoch
 */
export async function lastLoggedError(
  deps: Pick<DaemonDeps, "paths">,
  unit: string,
  since = 0,
): Promise<string | null> {
  const log = await readTail(join(deps.paths.supervisors, unit, "log"), logTail);
  const line = log === undefined ? null : lastErrorIn(log, since);
  return line === null ? null : quoteLog(line);
}

/** The number of bytes that are read. It is large, because a crash message is followed by a dump of recent events. */
const logTail = 1024 * 1024;
/**
 * The cause of a daemon's failure is searched for only in the lines that were logged at most this many milliseconds
 * before the last error.
 */
const causeMs = 10_000;

/**
 * Lines that are ignored, because healthy daemons log them too, or because a neighbouring line is more
 * informative.
 */
const noise = new RegExp(
  [
    "NOTE:|Falling back|set uid:gid|signal|Immediate shutdown|In function|dlopen|cannot load compressor",
    "log_to_monitors|set_numa_affinity|AdminSocket: request|waiting for initial osdmap",
    "restore process\\(\\) returned error r=-16",
  ].join("|"),
);
const errorPattern =
  /error|fail|No such|denied|not permitted|abort|full|unable|cannot|corrupt|bad |terminate|what\(\):|need=|No valid/i;
/** Errors that are only consequences of an earlier cause, in order of decreasing usefulness. */
const consequences = [
  /No valid bdev label/,
  /unable to mount object store/,
  /osd init failed/,
  /failed initializing frontend|initialize frontend fail/,
];

interface LogLine {
  readonly at: number;
  readonly text: string;
}

/**
 * Finds the most informative recent error in a log. Ceph's lines have the form `TIME THREAD LEVEL TEXT`. Lines
 * from the C++ library and from assertions have only the text.
 */
export function lastErrorIn(log: string, since = 0): string | null {
  let at = 0;
  const lines = log.split("\n").flatMap((coloured): LogLine[] => {
    // Ceph colours its fatal message even if the output is not a terminal.
    const line = stripVTControlCharacters(coloured);
    const [, time, own] = /^(\S+) [0-9a-f]+ +-1 +(.*)$/.exec(line) ?? [];
    if (time !== undefined) at = Date.parse(time) || at;
    const text =
      own ??
      /^(ceph-osd: .*)$/.exec(line)?.[1] ??
      /: (FAILED ceph_(?:assert|abort).*)$/.exec(line)?.[1] ??
      /^(terminate called .*)$/.exec(line)?.[1] ??
      /^ +(what\(\): .*)$/.exec(line)?.[1];
    return text === undefined || at < since || noise.test(text) ? [] : [{ at, text }];
  });
  const end = lines.at(-1)?.at ?? 0;
  const errors = lines.filter((one) => end - one.at <= causeMs && errorPattern.test(one.text));
  const least = Math.min(...errors.map(({ text }) => rank(text)));
  const shown = (errors.findLast(({ text }) => rank(text) === least) ?? lines.at(-1))?.text
    .replace(/\*+/g, "")
    .replace(/[^\x20-\x7e]/g, " ")
    .trim();
  return shown ? withoutSecrets(shown).slice(0, 300) : null;
}

/** Returns 0 for a cause, and a higher number for a less informative consequence. */
function rank(text: string): number {
  return consequences.findIndex((one) => one.test(text)) + 1;
}
