import { isPeerId } from "../../ids/ids.ts";
import type { LocalStore } from "../store/local-store.ts";
import type { KeyRules } from "./key-rules.ts";
import type { Loss } from "./versions.ts";

/** An edit that is not in effect, because another member changed the same entry at the same time. */
export interface LostEdit {
  /** One or two sentences for the owner. */
  readonly text: string;
  /** When this member first saw the conflict, in milliseconds since the epoch. */
  readonly noticedAt: number;
}

interface LostEditDeps {
  readonly store: LocalStore;
  readonly rules: KeyRules;
  readonly now: number;
  readonly nameOf: (peer: string) => string;
}

const noticedKey = "document/lost-edits";
const maxValueLength = 120;

/** Describes the losses, and remembers when each was first seen: an edit may be a year old when it arrives. */
export function lostEdits(
  losses: readonly (Loss & { readonly key: string })[],
  deps: LostEditDeps,
): LostEdit[] {
  const { store, now } = deps;
  // The use of a token that was deleted meanwhile is not an edit by the owner.
  const shown = losses.filter(({ key }) => !key.startsWith("token/"));
  const known = store.get<Record<string, number>>(noticedKey) ?? {};
  const noticed = Object.fromEntries(
    shown.map(({ version: { id } }) => [id, Math.min(now, known[id] ?? now)]),
  );
  try {
    if (JSON.stringify(noticed) !== JSON.stringify(known)) store.put(noticedKey, noticed);
  } catch {
    // On a full disk, the edit is only shown for longer.
  }
  return shown.map((loss) => ({ text: describe(loss, deps), noticedAt: noticed[loss.version.id] ?? now }));
}

function describe({ key, version, fields }: Loss & { readonly key: string }, deps: LostEditDeps): string {
  const where = version.by === null ? "" : ` on ${deps.nameOf(version.by)}`;
  const when = `${new Date(version.at).toISOString().slice(0, 16).replace("T", " ")} UTC`;
  const title = deps.rules.titleOf(key, version.text ?? "") ?? coreTitle(key, deps.nameOf);
  const edit = `a change of ${title}, made${where} at ${when},`;
  if (fields === null)
    return `${edit} is not in effect, because another member had removed the entry meanwhile`;
  const values = Object.entries(fields).map(([name, value]) => {
    const text = value === undefined ? "none" : JSON.stringify(value);
    return `${name} = ${text.length > maxValueLength ? `${text.slice(0, maxValueLength)}…` : text}`;
  });
  return `${edit} conflicts with a change on another member, so this is not in effect: ${values.join(", ")}. If you still want it, make the change again`;
}

function coreTitle(key: string, nameOf: (peer: string) => string): string {
  const [section, subject = "", label] = key.split("/");
  const name = isPeerId(subject) ? nameOf(subject) : subject;
  if (section === "admission") return "the admission mode";
  if (section === "approval") return `the approval of ${name}`;
  if (section === "label") return `the ${label} of ${name}`;
  if (section === "removal") return `the removal of the OSD with the UUID ${name}`;
  return `the setting ${name}`;
}
