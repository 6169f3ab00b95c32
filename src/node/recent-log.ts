/** The number of lines that are kept, for a host without systemd's journal. */
const keptLines = 1000;
const lines: string[] = [];

/** Keeps a line of this process's log, and returns it. */
export function keepLogLine(line: string): string {
  if (lines.push(line) > keptLines) lines.shift();
  return line;
}

export function recentLog(): string {
  return lines.join("");
}
