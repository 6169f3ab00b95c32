import { hash } from "node:crypto";
import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { type Loss, loss } from "#features/storage/snapshots/lost-data.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { lossesOf, selectContents } from "./owners.ts";
import { keyOf, readUnfound, type Unfound } from "./unfound.ts";

export const callMs = 60_000;
/** Each placement group costs a process, so an unchanged state is read only this often. */
const repeatMs = 60_000;
const mostShown = 5;

/** What the leader has found out about the unfound objects, for the incident. */
const survey = z.object({
  /** Identifies the objects, so that a confirmation covers no others. */
  id: z.string(),
  osds: z.array(z.int()),
  obstacle: z.string().nullable(),
  /** The first of `count` losses that can be given up. */
  losses: z.array(loss.omit({ objects: true })),
  count: z.int(),
  /** The pools that have lost more than contents. */
  brokenPools: z.array(z.string()),
});
export type Survey = z.output<typeof survey>;
export const surveyEntry = new EntryKind({ key: "unfound-data", schema: survey, merge: "observed" });

export function idOf({ objects }: Pick<Unfound, "objects">): string {
  return hash("sha256", objects.map(keyOf).join()).slice(0, 8);
}

async function surveyNow(
  member: MemberContext,
  known: Survey | undefined,
  signal: AbortSignal,
): Promise<Survey | undefined> {
  const call = { deadlineMs: callMs, signal };
  const { objects: unfound, osds, obstacle } = await readUnfound(commandsOf(member), call);
  if (unfound.length === 0)
    return known && obstacle !== null && osds.length > 0 ? { ...known, obstacle } : undefined;
  const { objects, brokenPools } = await selectContents(commandsOf(member), unfound, call);
  const id = idOf({ objects });
  if (known?.id === id) return { ...known, osds, obstacle, brokenPools };
  const all = await lossesOf(member, objects, call);
  const losses = all.slice(0, mostShown).map(({ objects: _, ...shown }: Loss) => shown);
  return { id, osds, obstacle, losses, count: all.length, brokenPools };
}

export const surveyUnfound: ReconcilerFactory = (member) => {
  let last = { state: "", at: -Infinity };
  const run = async (signal: AbortSignal): Promise<void> => {
    const { document, cephView, quorum, self, deps } = member;
    const { health, osdEpoch } = cephView;
    if (quorum.report().holder !== self || health === null || health.answers === false) return;
    const known = surveyEntry.get(document.view().services);
    // The summary reads `3/41 objects unfound`.
    const count = health.checks.find(({ code }) => code === "OBJECT_UNFOUND")?.summary.split("/")[0];
    const state = `${count} ${osdEpoch}`;
    if (known !== undefined && state === last.state && deps.steadyNow() - last.at < repeatMs) return;
    const found = count === undefined ? undefined : await surveyNow(member, known, signal);
    last = { state, at: deps.steadyNow() };
    if (!isDeepStrictEqual(found, known)) surveyEntry.put(document, found ?? null);
  };
  return [
    { triggers: [], failureMessage: "could not find out which data the unfound objects belong to", run },
  ];
};
