// Lines of a log travel in fields named `logLines`, and never in a sentence. The page's server removes every field of
// that name from its replies to a viewer.

/** Lines from `quoteLog`. */
export type LogLines = readonly string[];

export interface WithLogLines {
  readonly logLines?: LogLines | undefined;
}

const longestLine = 450;

/**
 * Prepares a line of a log for `logLines`. A member of 0.4.0 does not know that field, and hides the line from its
 * viewers because of these marks. The line is reduced to ASCII, so that it cannot end the quotation itself.
 */
export function quoteLog(line: string): string {
  return `‹${line.replace(/[^ -~]/g, " ").slice(0, longestLine)}›`;
}

/** The lines as a terminal and the page show them to an administrator. */
export function shownLogLines({ logLines = [] }: WithLogLines): string[] {
  return logLines.map((line) => `Log: ${line}`);
}

/** The part of an error's data that refers to logs. `unit` names the daemon whose log explains the error. */
export function logDetailsOf({ logLines, unit }: Readonly<Record<string, unknown>> = {}): {
  logLines?: string[];
  unit?: string;
} {
  return {
    ...(Array.isArray(logLines) && { logLines: logLines.map(String) }),
    ...(typeof unit === "string" && { unit }),
  };
}

/**
 * Hides the lines of logs inside a text that was stored earlier, or that 0.4.0 has sent. A text that was shortened can
 * lack the closing mark. The lines of 0.4.0's `host-task` and of its etcd have no marks.
 */
export function withoutLogQuotes(text: string): string {
  return text
    .replace(/\u2039[ -~]*\u203a?/g, "(a line of the log, which administrators can see)")
    .replace(/Its log ends with:.*/s, "Administrators can see the end of its log.")
    .replace(
      /(stopped voting: (?:data-lost|removed|etcd cannot use its data|etcd was removed from its cluster)): .*/s,
      "$1. Administrators can see the end of etcd's log.",
    );
}
