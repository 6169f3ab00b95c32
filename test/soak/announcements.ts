// Holds the cluster to the times that its incidents announce, such as "starts to take over … within 2 minutes".
import { setTimeout as delay } from "node:timers/promises";
import type { PlacedReport } from "#api/contract/services.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import type { Lab } from "#test/lab/support/lab.ts";

const pollMs = 2_000;
const unitMs: Readonly<Record<string, number>> = { second: 1000, minute: 60_000, hour: 3_600_000 };
const takeover = "starts to take over";
const announcedTime = /\bwithin (\d+) (second|minute|hour)s?/;

interface Announcement {
  readonly incident: string;
  readonly sentence: string;
  readonly dueAt: number;
}

/**
 * For a sentence that announces a takeover, the members that are starting the service, or else those that run it. Null
 * for any other sentence.
 */
export type Placement = (sentence: string) => Promise<readonly string[] | null>;

/** The announcements of one member. The earliest time for an event counts, so that a later one cannot postpone it. */
export class Announcements {
  readonly #pending = new Map<string, Announcement>();
  readonly #judged = new Set<string>();

  get nextDueAt(): number | undefined {
    return this.#pending.size === 0
      ? undefined
      : Math.min(...this.#pending.values().map(({ dueAt }) => dueAt));
  }

  /**
   * Returns the sentences whose time has passed while the incident lasts, and without the event. A takeover has
   * begun once another member is starting the service, or the service has left the incident's host. Any other event has
   * happened once it is no longer announced.
   */
  async observe(incidents: readonly Incident[], now: number, placement: Placement): Promise<string[]> {
    const current = announcementsOf(incidents, now);
    for (const key of this.#judged) if (!current.has(key)) this.#judged.delete(key);
    for (const [key, one] of current) {
      const isEarliest = one.dueAt < (this.#pending.get(key)?.dueAt ?? Infinity);
      if (isEarliest && !this.#judged.has(key)) this.#pending.set(key, one);
    }
    const broken: string[] = [];
    for (const [key, { incident, sentence, dueAt }] of this.#pending) {
      const nodes = incidents.find(({ id }) => id === incident)?.nodes;
      if (nodes !== undefined && now < dueAt) continue;
      const hosts = nodes && (await placement(sentence));
      if (nodes && (hosts ? hosts.some((host) => nodes.includes(host)) : current.has(key)))
        broken.push(sentence);
      this.#pending.delete(key);
      this.#judged.add(key);
    }
    return broken;
  }
}

/** The key is the same for sentences that differ only in their time, or in the services that are left to take over. */
function announcementsOf(incidents: readonly Incident[], now: number): Map<string, Announcement> {
  return new Map(
    incidents.flatMap(({ id, automatic, services }) =>
      [...services, ...(automatic?.split(/(?<=\.) /) ?? [])].flatMap((sentence) => {
        const [time, count, unit = ""] = announcedTime.exec(sentence) ?? [];
        if (time === undefined) return [];
        const event = sentence.includes(takeover) ? takeover : sentence.replace(time, "");
        const dueAt = now + Number(count) * (unitMs[unit] ?? 0);
        return [[`${id} ${event}`, { incident: id, sentence, dueAt }] as const];
      }),
    ),
  );
}

/** Watches the incidents of every member that answers. */
export class AnnouncementWatch {
  readonly #members = new Map(trio.map((node) => [node, new Announcements()]));

  async run(lab: Lab, until: AbortSignal, violated: (text: string) => void): Promise<void> {
    const watch = async (node: string, announcements: Announcements): Promise<void> => {
      const incidents = (await lab.get(node, "/1.0/incidents")) as Incident[];
      const broken = await announcements.observe(incidents, performance.now(), (sentence) =>
        placementOn(lab, node, sentence),
      );
      for (const sentence of broken) violated(`the time that ${node} announced has passed: ${sentence}`);
    };
    await Promise.all(
      [...this.#members].map(async ([node, announcements]) => {
        while (!until.aborted) {
          // A member that does not answer announces nothing, and may be restarting.
          await watch(node, announcements).catch(() => undefined);
          await delay(pollMs);
        }
      }),
    );
  }

  /** Waits until the member's announcements for the next `horizonMs` have been judged. Returns whether there were any. */
  async outlast(node: string, horizonMs: number): Promise<boolean> {
    const horizon = performance.now() + horizonMs;
    const isPending = (): boolean => (this.#members.get(node)?.nextDueAt ?? Infinity) < horizon;
    if (!isPending()) return false;
    while (isPending() && performance.now() < horizon + pollMs) await delay(pollMs / 4);
    return true;
  }
}

async function placementOn(lab: Lab, node: string, sentence: string): Promise<string[] | null> {
  if (!sentence.includes(takeover)) return null;
  const kinds = Object.entries({ S3: "rgw", NFS: "nfs", SMB: "smb" }).filter(([word]) =>
    sentence.includes(word),
  );
  const reports = await Promise.all(kinds.map(([, kind]) => lab.get(node, `/1.0/services/${kind}`)));
  const hosts = (reports as PlacedReport[]).flatMap(({ nodes }) => {
    const starting = nodes.filter(({ state }) => state === "being placed");
    return (starting.length > 0 ? starting : nodes).map((one) => one.node);
  });
  return kinds.length === 0 ? null : hosts;
}
