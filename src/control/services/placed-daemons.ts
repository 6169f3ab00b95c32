import type { z } from "zod";
import { derived } from "#ids/derived.ts";
import type { Handle } from "#ids/ids.ts";
import { fieldsOf } from "#ids/json.ts";
import type { DecisionNumber, Entry } from "#state/journal/types.ts";
import { type DaemonBody, daemonBody, kinds } from "../decisions.ts";

/** A daemon that the journal has placed on a host. The decision is done or still open. */
export interface PlacedDaemon {
  readonly type: string;
  readonly handle: Handle;
  readonly body: DaemonBody;
  readonly open: boolean;
  /**
   * The decision number with which the deployment was opened. It shows whether the deployment is older than the
   * admission of the member that now has this handle. If so, the daemon was placed on a former member.
   */
  readonly number: DecisionNumber;
}

/** A placed daemon of a known kind. */
export interface Deployed<Config> extends PlacedDaemon {
  readonly config: Config;
}

export interface DaemonDecision {
  readonly entry: Entry;
  readonly body: DaemonBody;
  readonly removes: boolean;
}

/**
 * The result that the journal records for a deployment whose host failed before it replied. Nobody knows whether the
 * daemon runs on that host, so the service's planner then proposes to remove the daemon.
 */
export const unconfirmed = { unconfirmed: true };

export function isUnconfirmed({ result }: Pick<Entry, "result">): boolean {
  return fieldsOf(result).unconfirmed === true;
}

/** Whether the daemon's deployment ended as `unconfirmed`. */
export function isInDoubt({ number }: Pick<PlacedDaemon, "number">, entries: readonly Entry[]): boolean {
  return entries.some((entry) => entry.openedNumber === number && isUnconfirmed(entry));
}

/** For each daemon, the last decision about it that was not abandoned. */
export function lastDaemonDecisions(entries: readonly Entry[]): DaemonDecision[] {
  return [...derived(entries, findLastDecisions)];
}

function findLastDecisions(entries: readonly Entry[]): readonly DaemonDecision[] {
  const last = new Map<string, Entry>();
  for (const entry of entries) {
    if (entry.state === "abandoned" || (entry.kind !== kinds.daemon && entry.kind !== kinds.daemonOut))
      continue;
    const { type, handle } = fieldsOf(entry.body);
    last.set(`${type}.${handle}`, entry);
  }
  return [...last.values()].map((entry) => ({
    entry,
    body: daemonBody.parse(entry.body),
    removes: entry.kind === kinds.daemonOut,
  }));
}

/** Every daemon that is placed or being placed, in the order of the decisions. */
export function placedDaemons(entries: readonly Entry[]): PlacedDaemon[] {
  return lastDaemonDecisions(entries)
    .filter(({ removes }) => !removes)
    .map(({ entry, body }) => ({
      type: body.type,
      handle: body.handle,
      body,
      open: entry.state === "open",
      number: entry.openedNumber,
    }));
}

/** The placed daemons of one kind, with their configurations. */
export function deployedDaemons<Config>(
  kind: { readonly type: string; readonly config: z.ZodType<Config> },
  entries: readonly Entry[],
): Deployed<Config>[] {
  return placedDaemons(entries)
    .filter(({ type }) => type === kind.type)
    .map((placed) => ({ ...placed, config: kind.config.parse(placed.body) }));
}

/**
 * The number of the decision that removed a daemon from a host. Null unless that decision is done and is the last one
 * about the daemon.
 */
export function daemonRemovedBy(
  entries: readonly Entry[],
  type: string,
  handle: Handle,
): DecisionNumber | null {
  const last = lastDaemonDecisions(entries).find(({ body }) => body.type === type && body.handle === handle);
  return last?.removes && last.entry.state === "done" ? last.entry.number : null;
}
