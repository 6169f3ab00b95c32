import { z } from "zod";
import { daemonBody, kinds } from "#control/decisions.ts";
import type { NamedMember } from "#node/member/cluster-report.ts";
import { admitKind, removeKind } from "#state/journal/members.ts";
import type { Entry } from "#state/journal/types.ts";

/** What bodies of decisions may name. */
const named = z.object({
  type: z.string().optional(),
  handle: z.string().optional(),
  peer: z.string().optional(),
  osd: z.int().optional(),
});

const kindsOf: Readonly<Record<string, string>> = {
  [kinds.voter]: "voter",
  [kinds.voterOut]: "voter",
  [kinds.bootstrap]: "mon",
  [kinds.monitor]: "mon",
  [kinds.monitorOut]: "mon",
  [admitKind]: "member",
  [removeKind]: "member",
};

/** The member that a decision is about. */
type About = Pick<NamedMember, "id" | "handle">;

/** What a decision is about, in one word: `mon`, `rgw`, `osd.3`; undefined: none of this member, or of any. */
export function partOf(entry: Pick<Entry, "kind" | "body" | "agent">, member: About): string | undefined {
  const { type, handle, peer, osd } = named.safeParse(entry.body).data ?? {};
  const isAbout = handle === undefined ? (peer ?? entry.agent) === member.id : handle === member.handle;
  if (!isAbout) return undefined;
  return osd === undefined ? (type ?? kindsOf[entry.kind] ?? entry.kind) : `osd.${osd}`;
}

/** Whether a decision is about this OSD. */
export function isOfOsd({ body }: Pick<Entry, "body">, osd: number): boolean {
  return named.safeParse(body).data?.osd === osd;
}

/** The last decision about each part of a member, in the order in which they were made; what was withdrawn is none. */
export function lastDecisions(entries: readonly Entry[], member: About): Entry[] {
  const last = new Map<string, Entry>();
  for (const entry of entries) {
    const part = entry.state === "abandoned" ? undefined : partOf(entry, member);
    if (part === undefined) continue;
    last.delete(part);
    last.set(part, entry);
  }
  return [...last.values()];
}

/** Decisions about one daemon of a member. A monitor that took another's place brings the reason why that one went. */
export function daemonDecisions(entries: readonly Entry[], member: About, type: string): Entry[] {
  const found = new Set<Entry>();
  let vacancy: Entry | undefined;
  for (const entry of entries) {
    if (partOf(entry, member) === type) {
      if (entry.kind === kinds.monitor && vacancy !== undefined) found.add(vacancy);
      found.add(entry);
    }
    if (entry.state === "done" && kindsOf[entry.kind] === "mon") {
      vacancy = entry.kind === kinds.monitorOut ? entry : undefined;
    }
  }
  return [...found];
}

/** The stored reason of a refused deployment is only the host's error, so the daemon's name is added. */
export function shownReason({ kind, state, body, reason }: Entry): string {
  const daemon = kind === kinds.daemon && state === "abandoned" ? daemonBody.safeParse(body).data : undefined;
  return daemon === undefined ? reason : `${daemon.type}.${daemon.handle}: ${reason}`;
}

/** `2026-12-23 08:46 UTC: monitor n2 is in quorum: 3 members need 3 monitors, there are 1` */
export function decisionLine({ state, reason, openedAt, closedAt }: Entry): string {
  const at = `${(closedAt ?? openedAt).slice(0, 16).replace("T", " ")} UTC`;
  return state === "open" ? `since ${at}, not done yet: ${reason}` : `${at}: ${reason}`;
}
