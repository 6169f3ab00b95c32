import type { Incident } from "../../features/monitoring/incidents/contract.ts";
import { plainWords } from "./words.ts";

/** The commands that the page can carry out. The first group of a pattern is the subject, such as an OSD's ID. */
const commands = {
  replaceDisk: [/^microceph disk replace (\d+)/, "Replace disk"],
  removeDisk: [/^microceph disk remove (\d+)$/, "Remove disk"],
  startDisk: [/^microceph disk start (\d+)$/, "Start disk"],
  restartDisk: [/^microceph disk restart (\d+)$/, "Restart disk"],
  restartService: [/^microceph restart ([a-z-]+) --target /, "Restart service"],
  adoptDisks: [/^microceph disk adopt$/, "Find disks"],
  addDisk: [/^microceph (?:disk add|capacity --add)\b/, "Add a disk"],
  endMaintenance: [/^microceph cluster maintenance exit /, "End maintenance"],
  removeNode: [/^microceph cluster remove .+ --dead$/, "Remove node"],
  cancelShutdown: [/^microceph cluster shutdown --cancel$/, "Start again"],
  upgrade: [/^microceph cluster upgrade run$/, "Upgrade Ceph"],
  useReserve: [/^microceph capacity raise-full-ratio$/, "Allow deleting"],
  restoreReserve: [/^microceph capacity restore-full-ratio$/, "Restore the reserve"],
  purgeSnapshots: [/^microceph snapshot purge$/, "Delete snapshots"],
  acknowledgeCrashes: [/\bceph crash archive-all$/, "Acknowledge"],
  repairCopies: [/\bceph pg repair /, "Repair copies"],
  backups: [/^microceph backup (?:run|verify) /, "Go to backups"],
  snapshots: [/^microceph snapshot (?:list|policy remove) /, "Go to snapshots"],
  alerts: [/^microceph alert (?:test|remove|silence) /, "Go to alerts"],
  explain: [/^microceph explain ([\w.-]+)$/, "Show why"],
  checks: [/^microceph doctor$/, "Run checks"],
  work: [/^microceph jobs list$/, "Show progress"],
} as const satisfies Record<string, readonly [RegExp, label: string]>;

export interface Remedy {
  readonly kind: keyof typeof commands;
  readonly label: string;
  readonly subject: string;
  /** The node on which the incident's cause lies. */
  readonly node: string;
  /** False if the incident only mentions it, as a last resort or an alternative. */
  readonly isRecommended: boolean;
}

export interface Advice {
  /** Refers to the buttons instead of the commands. */
  readonly text: string;
  readonly remedies: readonly Remedy[];
  /** A recommended command for which the page has no button. */
  readonly command: string | null;
}

/**
 * Turns the commands in an incident's action into buttons. The daemon decides what is safe: for a failed disk that may
 * hold the only copy of some data, it names no command, so the page offers no replacement.
 */
export function adviceOf({ code, action, nodes }: Pick<Incident, "code" | "action" | "nodes">): Advice {
  const remedyOf = (command: string, isRecommended: boolean): Remedy | undefined => {
    for (const [kind, [pattern, label]] of Object.entries(commands)) {
      const match = pattern.exec(command);
      if (match)
        return {
          kind: kind as Remedy["kind"],
          label,
          subject: match[1] ?? "",
          node: nodes[0] ?? "",
          isRecommended,
        };
    }
    return undefined;
  };
  const main = action.command === null ? undefined : remedyOf(action.command, true);
  const remedies = main === undefined ? [] : [main];
  let text = action.text.replace(
    /(\b[Rr]un )?`([^`]+)`/g,
    (whole, run: string | undefined, command: string) => {
      const remedy = remedyOf(command, false);
      if (remedy === undefined) return whole;
      if (!remedies.some(({ kind }) => kind === remedy.kind)) remedies.push(remedy);
      return `${run === undefined ? "" : choose(run)}“${remedy.label}”`;
    },
  );
  if (main !== undefined) {
    text = text
      .replace(/\b[Rr]un(?: this(?: command| with its path)?)?:$/, (run) => `${choose(run)}“${main.label}”.`)
      .replace("This command", `“${main.label}”`)
      .replace(/:$/, ".");
  }
  text = text
    .replace("is shown above", "is shown under Details")
    .replace(" with “Add a disk”", "")
    .replace(" with `microceph capacity`", " under Disks")
    .replace(/ `microceph pool remove`[^.]*\./, "");
  if (code === "NO_DISKS") text = "Add an empty disk in each node.";
  return { text: plainWords(text), remedies, command: main === undefined ? action.command : null };
}

function choose(run: string): string {
  return run.startsWith("R") ? "Choose " : "choose ";
}
