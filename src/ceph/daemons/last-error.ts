import { join } from "node:path";
import { stripVTControlCharacters } from "node:util";
import { readTail } from "../../files/tail.ts";
import type { DaemonDeps } from "./deps.ts";

/**
 * A daemon's last error, from the end of its supervisor's log; null when nothing stands out.
 * @param since ignores what was logged before this time, in milliseconds since the epoch
 */
export async function lastLoggedError(
  deps: Pick<DaemonDeps, "paths">,
  unit: string,
  since = 0,
): Promise<string | null> {
  const log = await readTail(join(deps.paths.supervisors, unit, "log"), logTail);
  return log === undefined ? null : lastErrorIn(log, since);
}

/** Bytes; behind the last word of a crash comes a dump of what went before it. */
const logTail = 1024 * 1024;
/** Milliseconds before the last word in which its cause was told. */
const causeMs = 10_000;

/** Of no help: said by daemons that are well, too, or told in better words beside it. */
const noise = new RegExp(
  [
    "NOTE:|Falling back|set uid:gid|signal|Immediate shutdown|In function|dlopen|cannot load compressor",
    "log_to_monitors|set_numa_affinity|AdminSocket: request|waiting for initial osdmap",
    "restore process\\(\\) returned error r=-16",
  ].join("|"),
);
const errorPattern =
  /error|fail|No such|denied|not permitted|abort|full|unable|cannot|corrupt|bad |terminate|what\(\):|need=|No valid/i;
/** What only follows from a cause; the later ones say less. */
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

/** Ceph's lines are `TIME THREAD LEVEL TEXT`; what the C++ library and assertions print has the text alone. */
export function lastErrorIn(log: string, since = 0): string | null {
  let at = 0;
  const lines = log.split("\n").flatMap((coloured): LogLine[] => {
    // Ceph colours its last word also where nobody sees colours.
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
  return shown ? shown.slice(0, 300) : null;
}

/** 0: a cause; the higher, the less it says. */
function rank(text: string): number {
  return consequences.findIndex((one) => one.test(text)) + 1;
}
