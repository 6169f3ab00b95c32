import { type Attempt, type Ledger, maxNotices, type Notice } from "./contract.ts";

export const emptyLedger: Ledger = { notices: [], attempts: {} };

/** A server that accepts a request and never answers may have processed it. It gets each notice only this often. */
const maxUnconfirmed = 2;
/** The end of an incident that could not be delivered for this long is no longer news. */
const resolvedExpiryMs = 3 * 86_400_000;

/** The result does not depend on the order or the repetition of merges, so members can exchange ledgers at any time. */
export function mergeLedgers(ours: Ledger, theirs: Partial<Ledger>): Ledger {
  const notices = new Map(ours.notices.map((notice) => [notice.incident, notice]));
  for (const notice of theirs.notices ?? []) {
    notices.set(notice.incident, mergeNotices(notices.get(notice.incident) ?? notice, notice));
  }
  const attempts = { ...ours.attempts };
  for (const [channel, attempt] of Object.entries(theirs.attempts ?? {})) {
    attempts[channel] = laterAttempt(attempts[channel] ?? attempt, attempt);
  }
  // A resolved notice is kept so that a member that was offline cannot bring the open one back. The oldest go first.
  const byImportance = (a: Notice, b: Notice): number =>
    Number(a.event === "resolved") - Number(b.event === "resolved") || compareNotices(b, a);
  return { notices: [...notices.values()].sort(byImportance).slice(0, maxNotices), attempts };
}

function compareNotices(a: Notice, b: Notice): number {
  return a.version - b.version || (a.id < b.id ? -1 : Number(a.id > b.id));
}

function mergeNotices(a: Notice, b: Notice): Notice {
  if (a.id !== b.id) return compareNotices(a, b) > 0 ? a : b;
  const unconfirmed = Object.fromEntries(
    union(Object.keys(a.unconfirmed), Object.keys(b.unconfirmed)).map((channel) => [
      channel,
      Math.max(a.unconfirmed[channel] ?? 0, b.unconfirmed[channel] ?? 0),
    ]),
  );
  return { ...a, delivered: union(a.delivered, b.delivered), unconfirmed };
}

function laterAttempt(a: Attempt, b: Attempt): Attempt {
  if (a.revision !== b.revision) return a.revision > b.revision ? a : b;
  return a.node >= b.node ? a : b;
}

/** Sorted, and within the limit that the ledger's schema sets for a list of channels. */
export function union(a: readonly string[], b: readonly string[]): string[] {
  return [...new Set([...a, ...b])].sort().slice(0, 64);
}

/** The notices that a channel has not received yet, the oldest first. */
export function undelivered({ notices }: Ledger, channel: string, now: number): Notice[] {
  return notices
    .filter(({ delivered }) => !delivered.includes(channel))
    .filter(({ unconfirmed }) => (unconfirmed[channel] ?? 0) < maxUnconfirmed)
    .filter(
      ({ event, recipients, at }) =>
        event !== "resolved" || (recipients.includes(channel) && now - Date.parse(at) < resolvedExpiryMs),
    )
    .sort(compareNotices);
}
