import { setTimeout as delay } from "node:timers/promises";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { passphrase } from "../backup-data.ts";
import { minutes } from "../cluster.ts";
import { textOf } from "../incidents.ts";
import type { OwnerCluster } from "./owner-cluster.ts";

/** An owner takes longer than this to read advice, so advice that changes sooner is not followed. */
const readingMs = 3000;
const pollMs = 500;

/** Something that only a person can do. It is done once, and only if the advice asks for it. */
export interface Act {
  /** The words of the advice, including its command, that ask for the act. */
  readonly when: RegExp;
  readonly does: (words: RegExpExecArray, incident: Incident) => Promise<unknown>;
  /** True if the advice's command follows the act. Otherwise the act takes the command's place. */
  readonly precedesCommand?: boolean;
}

/** The owner chooses the alternative that begins with these words, and types the command that it quotes. */
export function quotedCommand(owner: OwnerCluster, words: string, values: Supplies["values"] = {}): Act {
  return {
    when: new RegExp(`${words}[^\`]*\`(.+?)\``),
    does: ([, command = ""]) => type(owner, withValues(command, values)),
  };
}

function withValues(command: string, values: Supplies["values"]): string {
  return command.replace(/\b[A-Z]+\b/g, (word) => values?.[word] ?? word);
}

/** What a person supplies. Everything else must come from the advice. */
export interface Supplies {
  readonly acts?: readonly Act[];
  /** The size of a new disk, which is attached when a command has the placeholder PATH. */
  readonly disk?: string;
  /** The values of other placeholders. */
  readonly values?: Readonly<Record<string, string>>;
  /** What the owner types when a command asks, such as a password. */
  readonly input?: string;
  /** True if the owner repeats a refused command with the confirming option that the refusal names. */
  readonly confirms?: boolean;
  /** How many hosts the healthy cluster must survive (default: 1). */
  readonly survives?: number;
  /** The longest time without a step or health, in minutes (default: 2). */
  readonly patience?: number;
}

/** One step that the owner took. */
export interface Step {
  readonly code: string;
  /** The command as it was typed, or null for an act. */
  readonly command: string | null;
  readonly output: string;
}

/**
 * Plays the owner: reads `status`, runs the recommended remedy exactly as printed, and repeats until the cluster is
 * healthy. It then compares all data. A command that fails, or advice that stays after it was followed, fails the test.
 * Wait for the expected incident first, because a cluster that has not noticed a fault yet looks healthy.
 */
export async function followAdvice(owner: OwnerCluster, supplies: Supplies = {}): Promise<Step[]> {
  const steps: Step[] = [];
  const acts = new Set(supplies.acts);
  /** When each piece of advice first appeared, or null once it has been followed. */
  const shown = new Map<string, number | null>();
  let progressAt = performance.now();
  for (;;) {
    const { incidents, isHealthy, summary } = await readStatus(owner, supplies.survives ?? 1);
    if (isHealthy) break;
    const now = performance.now();
    const keys = incidents.map(({ id, code, action }) => [id, code, action.command ?? action.text].join(" "));
    for (const [key, since] of shown) if (since !== null && !keys.includes(key)) shown.delete(key);
    for (const key of keys) if (!shown.has(key)) shown.set(key, now);
    const index = keys.findIndex((key) => now - (shown.get(key) ?? now) >= readingMs);
    const incident = incidents[index];
    if (incident !== undefined) {
      shown.set(keys[index] ?? "", null);
      process.stdout.write(
        `${incident.severity} ${incident.code} [${incident.symptoms}]\n${textOf(incident)}\n`,
      );
      const taken = await follow(owner, incident, supplies, acts);
      steps.push(...taken);
      if (taken.length > 0) progressAt = performance.now();
    } else if (now - progressAt > minutes(supplies.patience ?? 2).deadlineMs) {
      const followed = steps.map(({ code, command }) => `${code}: ${command ?? "an act"}`).join("\n");
      throw new Error(`the advice does not lead to health.\n${followed}\n${summary}\n${owner.lab.logs(15)}`);
    }
    await delay(pollMs);
  }
  if (acts.size > 0) throw new Error(`no advice asked for: ${[...acts].map(({ when }) => when).join(", ")}`);
  await owner.compare();
  return steps;
}

async function readStatus(
  owner: OwnerCluster,
  survives: number,
): Promise<{ incidents: Incident[]; isHealthy: boolean; summary: string }> {
  const { health, headroom, incidents: all = [] } = await owner.lab.cephStatus(owner.terminal);
  const incidents = owner.incidents.relevant(all);
  return {
    incidents,
    isHealthy:
      incidents.length === 0 && health?.status === "HEALTH_OK" && headroom?.survives.hosts === survives,
    summary: [JSON.stringify([health, headroom?.survives]), ...incidents.map(textOf)].join("\n"),
  };
}

async function follow(
  owner: OwnerCluster,
  incident: Incident,
  supplies: Supplies,
  acts: Set<Act>,
): Promise<Step[]> {
  const { code, action } = incident;
  const steps: Step[] = [];
  for (const act of acts) {
    const words = act.when.exec(`${action.text}\n${action.command ?? ""}`);
    if (words === null) continue;
    acts.delete(act);
    await act.does(words, incident);
    steps.push({ code, command: null, output: "" });
    if (!act.precedesCommand) return steps;
  }
  if (action.command === null || action.text.startsWith("No action is needed")) return steps;
  const command = await fillIn(owner, action.command, incident, supplies);
  const host = /\bon (n\d+):$/.exec(action.text)?.[1] ?? owner.terminal;
  return [...steps, { code, command, output: await type(owner, command, { host, ...supplies }) }];
}

async function fillIn(
  owner: OwnerCluster,
  printed: string,
  incident: Incident,
  supplies: Supplies,
): Promise<string> {
  const command = withValues(printed, supplies.values);
  if (!/\bPATH\b/.test(command)) return command;
  if (supplies.disk === undefined)
    throw new Error(`the owner has no disk for: ${command}\n${textOf(incident)}`);
  const isAddition = /\bdisk add\b/.test(command);
  const host = /--target (\S+)/.exec(command)?.[1] ?? (isAddition ? owner.terminal : incident.nodes[0]);
  const [path = ""] = await owner.lab.disk(host ?? owner.terminal, supplies.disk);
  return command.replace(/\bPATH\b/, path);
}

/** Types a command into a shell that has the backups' passphrase, and returns everything that it prints. The command must succeed. */
export async function type(
  owner: OwnerCluster,
  command: string,
  {
    host = owner.terminal,
    confirms = false,
    input = "",
  }: { readonly host?: string } & Pick<Supplies, "confirms" | "input"> = {},
): Promise<string> {
  const line = ["env", `MICROCEPH_PASSPHRASE=${passphrase}`, "sh", "-c", command];
  const { exitCode, stdout, stderr } = await owner.lab.exec(host, line, { ...minutes(6), input });
  const output = `${stdout}${stderr}`;
  process.stdout.write(`${host}$ ${command}\n${output}`);
  if (exitCode === 0) return output;
  const confirmation = /--yes[a-z-]*/.exec(output)?.[0];
  const printed = /run: (microceph .* --yes[a-z-]*)$/m.exec(output)?.[1];
  if (confirms && confirmation !== undefined && !command.includes(confirmation))
    return output + (await type(owner, printed ?? `${command} ${confirmation}`, { host, input }));
  throw new Error(`the advised command has failed with exit code ${exitCode}: ${command}\n${output}`);
}
