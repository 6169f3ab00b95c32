import { setTimeout as delay } from "node:timers/promises";
import type { WebhookRequest } from "#test/lab/support/alert-receivers.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { type LabIncidents, textOf } from "#test/lab/support/incidents.ts";

const pollMs = 2_000;
const progressMs = 120_000;

export interface CalmWatch {
  readonly incidents: Pick<LabIncidents, "list">;
  /** The alerts that the cluster has sent so far. */
  readonly alerts: () => readonly WebhookRequest[];
  readonly minutes: number;
  readonly say: (line: string) => void;
  readonly signal?: AbortSignal | undefined;
}

/** Watches a cluster without faults. Returns a violation for each incident of any member, and for each alert. */
export async function stayCalm({ incidents, alerts, minutes, say, signal }: CalmWatch): Promise<string[]> {
  const start = performance.now();
  const elapsed = (): number => (performance.now() - start) / 60_000;
  const violations = new Map<string, string>();
  const record = (key: string, what: string): void => {
    if (violations.has(key)) return;
    const text = `after ${elapsed().toFixed(1)} minutes without any fault, ${what}`;
    violations.set(key, text);
    say(text);
  };
  const sayProgress = (): void =>
    say(`${elapsed().toFixed(1)} of ${minutes} calm minutes had ${violations.size} incidents or alerts`);
  let progressAt = start + progressMs;
  do {
    await delay(pollMs);
    for (const node of trio) {
      for (const one of await incidents.list(node)) record(one.id, `${node} reports: ${textOf(one)}`);
    }
    for (const { id, title } of alerts()) record(`alert:${id}`, `an alert arrived: ${title}`);
    if (performance.now() >= progressAt) {
      progressAt += progressMs;
      sayProgress();
    }
  } while (elapsed() < minutes && !signal?.aborted);
  sayProgress();
  return [...violations.values()];
}
