import { hash } from "node:crypto";
import { z } from "zod";
import { outcomeKinds } from "#api/contract/outcome.ts";
import type { Shape } from "#api/contract/shape.ts";
import { certificateState, mergeCertificates } from "#features/cluster/certificates/state.ts";
import { canonicalJson } from "#ids/canonical-json.ts";
import { greater, newer, unite } from "#state/secret-store/merging.ts";

/** Changes and sign-ins have separate limits, so that failed sign-ins cannot push changes out of the history. */
export const stateLimits = { changes: 1000, signIns: 200, signOuts: 32 } as const;

export const maxReasonLength = 400;

const id = z.string().regex(/^[\w-]{1,64}$/);
const milliseconds = z.int().min(0);
const shortText = z.string().max(253);

/** Of two values for the same field, the one with the higher version wins. */
const versioned = <Value extends z.ZodType>(value: Value) => z.object({ value, version: milliseconds });

export const role = z.enum(["administrator", "viewer"]);
export type Role = Shape<typeof role>;
/** A later outcome in this list replaces an earlier one. */
export const outcome = z.enum(["requested", "started", "done", "failed"]);

/** The exact outcome, which only administrators may read in full. An entry of version 0.4.0 lacks it. */
export const ending = z.object({
  kind: z.enum(outcomeKinds),
  reason: z.string().max(maxReasonLength).exactOptional(),
});

const account = z.object({
  id,
  name: shortText,
  createdAt: milliseconds,
  role: versioned(role),
  passwordHash: versioned(shortText),
  totpSecret: versioned(shortText.nullable()),
  /** The time step of the last accepted code. */
  usedTotpStep: versioned(z.int().min(0)),
  /** The most recently issued of the sessions that were signed out, oldest first. */
  signOuts: z.array(z.object({ id, issuedAt: milliseconds })),
});
export type Account = Shape<typeof account>;

const activityEntry = z.object({
  id,
  at: milliseconds,
  kind: z.enum(["change", "sign-in"]),
  account: shortText,
  action: shortText,
  subject: shortText,
  node: shortText,
  outcome,
  /** The ID of the job that the request has started, if any. */
  job: id.nullable().default(null),
  ending: ending.exactOptional(),
});
export type ActivityEntry = Shape<typeof activityEntry>;

/** What the members share about the web page outside the document, because it is secret or changes often. */
export const sharedState = z.object({
  accounts: z.array(account).default([]),
  /** The IDs of removed accounts. */
  removed: z.array(id).default([]),
  activity: z.array(activityEntry).default([]),
  ...certificateState.shape,
});
export type SharedState = Shape<typeof sharedState>;

export const emptyState: SharedState = sharedState.parse({});

export function digestOf(state: SharedState): string {
  return hash("sha256", canonicalJson(state));
}

/** Combines two states. Members that have merged the same changes, in any order, have the same state. */
export function merge(own: SharedState, other: Partial<SharedState>): SharedState {
  const theirs = { ...emptyState, ...other };
  const accounts = unite([...own.accounts, ...theirs.accounts], (one) => one.id, mergeAccount);
  // If two members created the same name independently, the newer account replaces the older one.
  const newestFirst = accounts.toSorted((a, b) => b.createdAt - a.createdAt);
  const removed = new Set([...own.removed, ...theirs.removed]);
  const names = new Set<string>();
  for (const one of newestFirst) {
    if (removed.has(one.id)) continue;
    if (names.has(one.name)) removed.add(one.id);
    names.add(one.name);
  }
  return {
    accounts: accounts.filter((one) => !removed.has(one.id)),
    removed: [...removed].sort(),
    activity: mergeActivity([...own.activity, ...theirs.activity]),
    ...mergeCertificates(own, theirs),
  };
}

function mergeAccount(a: Account, b: Account): Account {
  const signOuts = unite([...a.signOuts, ...b.signOuts], (one) => one.id, greater);
  return {
    ...a,
    role: newer(a.role, b.role),
    passwordHash: newer(a.passwordHash, b.passwordHash),
    totpSecret: newer(a.totpSecret, b.totpSecret),
    usedTotpStep: newer(a.usedTotpStep, b.usedTotpStep),
    signOuts: signOuts.sort((x, y) => x.issuedAt - y.issuedAt).slice(-stateLimits.signOuts),
  };
}

function mergeActivity(entries: readonly ActivityEntry[]): ActivityEntry[] {
  const finished = (a: ActivityEntry, b: ActivityEntry): ActivityEntry => {
    const lead =
      outcome.options.indexOf(a.outcome) - outcome.options.indexOf(b.outcome) ||
      Number("ending" in a) - Number("ending" in b);
    if (lead === 0) return greater(a, b);
    return lead > 0 ? a : b;
  };
  const all = unite(entries, (one) => one.id, finished).sort((a, b) => a.at - b.at);
  const retained = new Set([
    ...all.filter(({ kind }) => kind === "change").slice(-stateLimits.changes),
    ...all.filter(({ kind }) => kind === "sign-in").slice(-stateLimits.signIns),
  ]);
  return all.filter((one) => retained.has(one));
}
