import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { query } from "#ceph/command/schemas.ts";
import { isGuest } from "#control/monitors/origin.ts";
import type { ReadsDocument, ReadsJournal } from "#node/member/member-roles.ts";
import { EntryKind } from "#state/document/entry-kind.ts";

type Ceph = Pick<CephCommands, "run">;

/** The OSDs whose `noout` flag (`in`) or whose CRUSH weight of zero (`empty`) the cluster has set, and not the owner. */
export type Holds = Readonly<Record<"in" | "empty", readonly number[]>>;

/**
 * The monitors store the records of the flags, like the flags themselves, so every leader sees both in one state. A
 * record has the OSD's number, because the flag also outlasts a replacement of the disk.
 */
export const holdKeyPrefix = "microceph/holds/in/";
/** Ceph ignores the repetition, which distinguishes the cluster's own command in the audit log. */
export const ownNoout = "noout,noout";

/** By the OSD's number. Like the OSD's weight, this record must survive a rebuild of the monitors. */
export const emptyEntry = new EntryKind({ key: "empty-osd.", schema: z.literal(true), merge: "observed" });

export function emptyOsds({ document }: ReadsDocument): number[] {
  return [...emptyEntry.all(document.view().services).keys()].map(Number);
}

export function mayHold(member: ReadsJournal): boolean {
  return !isGuest(member.journal.entries());
}

export async function readHeldOsds(ceph: Ceph, call: CallOptions): Promise<number[]> {
  const entries = z.record(z.string(), z.string());
  const stored = await query(ceph, ["config-key", "dump", holdKeyPrefix], entries, call);
  return Object.keys(stored).map((key) => Number(key.slice(holdKeyPrefix.length)));
}

/** Whether somebody else has also set `noout` on a held OSD. That changes no map, so only the audit log shows it. */
export async function isFlagShared(ceph: Ceph, osd: number, call: CallOptions): Promise<boolean> {
  const entries = z.array(z.object({ message: z.string() }));
  const log = await query(ceph, ["log", "last", "10000", "info", "audit"], entries, call);
  const target = `"(?:(?:osd\\.)?${osd}|all|any|\\*)"`;
  const change = new RegExp(`"osd (?:add-|rm-|(?:un)?set-group.*)noout.*${target}`);
  const last = log.findLast(({ message }) => change.test(message))?.message ?? "";
  return /"osd (?:add|set)-/.test(last) && !last.includes(ownNoout);
}

/** Call this before the hold begins, so that a crash never leaves a hold without a record. */
export async function recordHold(ceph: Ceph, osd: number, call: CallOptions): Promise<void> {
  await ceph.run(["config-key", "set", `${holdKeyPrefix}${osd}`, "held"], call);
}

/** Call this after the hold has ended. */
export async function forgetHold(ceph: Ceph, osd: number, call: CallOptions): Promise<void> {
  await ceph.run(["config-key", "rm", `${holdKeyPrefix}${osd}`], call);
}
