// Parses what Samba's module `full_audit` logs. Samba escapes nothing, but it begins each message with a header in the
// first column, and indents every other line. No name can therefore begin or end a message.

import type { ChangeLine } from "#features/storage/share-volumes/change-record.ts";
import { refreshTimeZone } from "#process/time-zone.ts";

/** The session's user, the client's address and name, and the share's directory. Samba removes `|` from the names. */
export const auditPrefix = "%U|%I|%m|%P";

/** Samba writes a longer line in parts of this many bytes, and follows each part with `wrapMark` in a separate write. */
const longestPart = 4095;
const wrapMark = " +>\n";
const header = /^\[(\d{4}\/\d\d\/\d\d \d\d:\d\d:\d\d)(\.\d+)?, /;
const fields = /^([^|]*)\|([^|]*)\|([^|]*)\|([^|]*)\|(unlinkat|renameat)\|ok\|(.*)$/s;
/** Samba creates each directory under such a name, and then renames it. */
const newDirectory = /(?:^|\/)\.::TMPNAME:D:[^/]*$/;

export interface LoggedChange {
  /** The share's directory. */
  readonly share: string;
  readonly line: ChangeLine;
}

/**
 * Returns the changes in a part of the log, and the number of bytes that they take. An incomplete last message is left
 * for the next call. `writtenAt` is the time of the log's last write, in milliseconds.
 */
export function changesIn(log: Buffer, writtenAt: number): { changes: LoggedChange[]; length: number } {
  const messages: { start: number; head: string; parts: Buffer[] }[] = [];
  refreshTimeZone();
  let isComplete = true;
  let at = 0;
  while (at < log.length) {
    const newline = log.subarray(at, at + longestPart).indexOf("\n");
    const part = log.subarray(at, at + (newline < 0 ? longestPart : newline + 1));
    const start = part.toString("latin1", 0, 40);
    if (start.startsWith("[")) messages.push({ start: at, head: start, parts: [] });
    else if (start.startsWith("  ")) messages.at(-1)?.parts.push(part.subarray(2));
    isComplete = newline >= 0 && !start.startsWith("[") && start !== wrapMark;
    at += part.length;
  }
  const length = isComplete ? at : (messages.pop()?.start ?? 0);
  const changes = messages.flatMap(({ head, parts }) =>
    changeOf(secondsOf(head, writtenAt), Buffer.concat(parts).toString().replace(/\n$/, "")),
  );
  return { changes, length };
}

/** Samba logs the local time, in which one hour repeats when the clocks go back. */
function secondsOf(head: string, writtenAt: number): number {
  const [, local = "", fraction = ""] = header.exec(head) ?? [];
  const first = new Date(local);
  const second = new Date(first.getTime() + 3_600_000);
  const isSecond = second.getHours() === first.getHours() && second.getTime() <= writtenAt + 1000;
  return (isSecond ? second : first).getTime() / 1000 + Number(fraction);
}

function changeOf(seconds: number, text: string): LoggedChange | [] {
  const [, user = "", address = "", computer = "", share = "", operation, rest = ""] =
    fields.exec(text) ?? [];
  if (operation === undefined || Number.isNaN(seconds)) return [];
  const relative = rest.startsWith(`${share}/`) ? rest.slice(share.length + 1) : rest;
  const who = [seconds, user, computer, address] as const;
  if (operation === "unlinkat") return newDirectory.test(relative) ? [] : { share, line: [...who, relative] };
  const paths = relative.split(`|${share}/`);
  const [from = "", to = ""] = paths;
  // A path can contain the separator, and a wrong guess would name the wrong file.
  if (paths.length !== 2) return { share, line: [...who, paths.join("|"), null] };
  return newDirectory.test(from) ? [] : { share, line: [...who, from, to] };
}
