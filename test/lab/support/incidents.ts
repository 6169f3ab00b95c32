import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { incidentBody } from "#features/monitoring/incidents/incident-text.ts";
import { type LabCluster, minutes } from "./cluster.ts";

export function textOf(incident: Incident): string {
  return `${incident.title}\n${incidentBody(incident)}`;
}

/** Reads incidents and follows their actions, as a user would. */
export class LabIncidents {
  readonly #cluster: LabCluster;
  readonly #ignored: readonly string[];

  /** @param ignored symptoms that the test does not care about; an incident that has no others is left out */
  constructor(cluster: LabCluster, ignored: readonly string[] = []) {
    this.#cluster = cluster;
    // A busy machine causes EVENT_LOOP_SLOW, whatever the test does.
    this.#ignored = [...ignored, "EVENT_LOOP_SLOW"];
  }

  relevant(incidents: readonly Incident[]): Incident[] {
    return incidents.filter(
      ({ symptoms }) => symptoms.length === 0 || symptoms.some((code) => !this.#ignored.includes(code)),
    );
  }

  async list(node: string): Promise<Incident[]> {
    return this.relevant((await this.#cluster.lab.get(node, "/1.0/incidents")) as Incident[]);
  }

  /** Waits until the node reports exactly one incident, which has this code and whose text has all these parts. */
  async only(node: string, code: string, ...parts: readonly string[]): Promise<Incident> {
    const incident = await this.#cluster.lab.waitFor(
      `${code} as the only incident on ${node}, with: ${parts.join(" | ")}`,
      async (note) => {
        const all = await this.list(node);
        note(all.map((one) => [one.id, one.code, one.symptoms, textOf(one)]));
        const [first] = all;
        return (
          all.length === 1 &&
          first?.code === code &&
          parts.every((part) => textOf(first).includes(part)) &&
          first
        );
      },
      { ...minutes(1.25), everyMs: 500 },
    );
    process.stdout.write(`${incident.severity} ${incident.id} [${incident.symptoms}]\n${textOf(incident)}\n`);
    return incident;
  }

  /** Waits until the node reports an incident with this code, whatever else it reports. */
  listed(node: string, code: string, wait = minutes(1.5)): Promise<Incident> {
    return this.#cluster.lab.waitFor(
      `the incident ${code} on ${node}`,
      async (note) => {
        const all = await this.list(node);
        note(all.map((one) => [one.id, one.code, one.symptoms, textOf(one)]));
        return all.find((one) => one.code === code);
      },
      { ...wait, everyMs: 500 },
    );
  }

  /** Types the incident's command into a shell, exactly as it is shown. */
  async follow(node: string, { action }: Incident): Promise<void> {
    if (action.command === null) throw new Error(`the action has no command: ${action.text}`);
    await this.#cluster.lab.run(node, ["sh", "-c", action.command], minutes(3));
  }

  /** Types the command that the action quotes in its text, with these values for its placeholders. */
  async followQuoted(
    node: string,
    { action }: Incident,
    values: Readonly<Record<string, string>> = {},
  ): Promise<string> {
    const [, quoted] = /`(.+?)`/.exec(action.text) ?? [];
    if (quoted === undefined) throw new Error(`the action quotes no command: ${action.text}`);
    const command = quoted.replace(/\b[A-Z]+\b/g, (placeholder) => values[placeholder] ?? placeholder);
    return this.#cluster.lab.run(node, ["sh", "-c", command], minutes(2));
  }

  /** Waits for HEALTH_OK without any incident. */
  async none(node: string): Promise<void> {
    const { lab } = this.#cluster;
    await lab.waitFor(
      `HEALTH_OK and no incident on ${node}`,
      async (note) => {
        const { health, incidents = [], headroom } = await lab.cephStatus(node);
        note([health?.checks, incidents.map(textOf), headroom?.survives.text]);
        return (
          health?.status === "HEALTH_OK" &&
          this.relevant(incidents).length === 0 &&
          headroom?.survives.hosts === 1
        );
      },
      { ...minutes(1.5), everyMs: 500 },
    );
  }
}
