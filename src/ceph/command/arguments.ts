import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";

/**
 * The flags that a command may contain. `ceph` passes these flags on to the monitors, whereas it would interpret any
 * other flag itself.
 */
const flags = new Set([
  "--yes-i-really-mean-it",
  "--yes-i-really-really-mean-it",
  "--yes-i-really-mean-it-not-faking",
  "--force",
  "--definitely-dead",
  "--recover",
  "--key-type=aes",
  "--sticky",
  "--autoscale_mode=off",
  "--group_name=microceph-shares",
]);
const withValue = /^--(?:(?:pg_num_min|uid|gid|mode)=[0-9]+|fs=[\w.-]+)$/;

/**
 * Whether a command needs its own `ceph` process, because the long-lived process cannot read that command from its
 * standard input.
 */
export function needsOwnProcess(command: readonly string[]): boolean {
  return (
    command[0] === "tell" || command[0] === "injectargs" || command[0] === "daemon" || command[0] === "ping"
  );
}

/** `tell mds.NAME client evict FILTER` as a long-lived process reads it (sitecustomize.py); null for any other command. */
export function evictionForChild(command: readonly string[]): string[] | null {
  const match = /^tell mds\.(\S+) client evict (\S+)$/.exec(command.join(" "));
  return match && ["microceph-evict", ...match.slice(1)];
}

/** Whether the manager runs this command through its own CephFS client, which waits while no metadata server is active. */
export function needsMetadataServer([first, second]: readonly string[]): boolean {
  return first === "fs" && (second === "subvolume" || second === "subvolumegroup");
}

const managerCommand =
  /^(?:pg (?:dump|ls)|osd (?:df|perf|ok-to-stop|safe-to-destroy|pool autoscale-status)|fs snap|service |crash |dashboard )/;

/** Whether the active manager answers this command instead of a monitor. Only the commands that we repeat are listed. */
export function needsManager(command: readonly string[]): boolean {
  return managerCommand.test(command.join(" "));
}

/** Throws USAGE if an argument could be misread as an option or as a second command. */
export function checkArguments(command: readonly string[]): void {
  if (command.length === 0 || command[0] === "")
    throw new MicrocephError("USAGE", "the Ceph command is empty");
  for (const word of command) {
    if (/[\n\r\0\u0085\u2028\u2029\v\f]/.test(word)) {
      throw new MicrocephError("USAGE", "an argument of a Ceph command must be one line", {
        data: { command: command[0] },
      });
    }
    if (word.startsWith("-") && !flags.has(word) && !withValue.test(word)) {
      throw new MicrocephError("USAGE", "an argument of a Ceph command must not start with '-'", {
        data: { command: command[0], argument: word.slice(0, 80) },
      });
    }
  }
}

/** Joins arguments into one line that Python's `shlex.split` splits into exactly the same arguments. */
export function quoteArguments(command: readonly string[]): string {
  return command
    .map((word) => (/^[A-Za-z0-9_./:=,@%+-]+$/.test(word) ? word : `'${word.replaceAll("'", `'"'"'`)}'`))
    .join(" ");
}

export interface Refusal {
  /** For example `ENOENT` or `EPERM`. An unknown command gives `EINVAL` with the message `invalid command`. */
  readonly errno: string;
  readonly message: string;
}

/** Parses the refusal from the standard error of `ceph`; undefined if there is none. */
export function refusalIn(stderr: string): Refusal | undefined {
  const match = /^Error (E[A-Z0-9]+|Unknown): ?([\s\S]*)$/m.exec(stderr);
  if (match?.[1]) return { errno: match[1], message: (match[2] ?? "").trim() };
  const target = /^error handling command target: (.*)$/m.exec(stderr);
  return target ? { errno: "EINVAL", message: target[1] ?? "" } : undefined;
}

/**
 * The error for a refused command. It names only the first three arguments, because later arguments may be
 * secrets.
 */
export function refusedError(command: readonly string[], refusal: Refusal): MicrocephError {
  return new MicrocephError(
    "CEPH_REFUSED",
    `Ceph refused \`${command.slice(0, 3).join(" ")}\`: ${refusal.errno}: ${refusal.message.slice(0, 1000)}`,
    { data: { errno: refusal.errno, command: command.slice(0, 3).join(" ") } },
  );
}

export function isRefusal(error: unknown, errno: string): error is MicrocephError {
  return error instanceof MicrocephError && error.code === "CEPH_REFUSED" && error.data.errno === errno;
}

/**
 * Whether an error means that Ceph did not answer: no monitor was reachable, or the reachable monitors have no
 * quorum.
 */
export function isUnanswered(error: unknown): boolean {
  return isMicrocephError(error, "CEPH_UNREACHABLE") || isMicrocephError(error, "DEADLINE_EXCEEDED");
}

/** Parses a command's output as JSON if possible, and otherwise returns the text. Returns null for empty output. */
export function parseOutput(text: string): Json {
  const trimmed = text.trim();
  if (trimmed === "") return null;
  try {
    return JSON.parse(trimmed) as Json;
  } catch {
    return trimmed;
  }
}

/** Returns a `catch` handler that ignores refusals with these errnos, and throws all other errors again. */
export function tolerate(...errnos: readonly string[]): (error: unknown) => undefined {
  return (error) => {
    if (!errnos.some((errno) => isRefusal(error, errno))) throw error;
  };
}
