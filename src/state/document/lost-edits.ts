import { isPeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { LocalStore } from "../store/local-store.ts";
import type { KeyRules } from "./key-rules.ts";
import type { Loss, Version } from "./versions.ts";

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

export function lostEdits(
  losses: readonly (Loss & { readonly key: string })[],
  deps: LostEditDeps,
): LostEdit[] {
  const noticed = noteLosses(deps.store, losses, () => deps.now);
  return losses.flatMap((loss) => {
    const text = describe(loss, deps);
    return text === null ? [] : { text, noticedAt: Math.min(deps.now, noticed[loss.version.id] ?? deps.now) };
  });
}

/**
 * Stores the time at which this member first saw each edit that lost a conflict, and returns these times by edit ID.
 * The warning about a lost edit is shown for a limited period from that time. The period cannot start at the time of
 * the edit itself, because an edit from a member that was offline may be a year old when it arrives.
 */
export function noteLosses(
  store: LocalStore,
  losses: readonly Loss[],
  timeOf: (version: Version) => number,
): Record<string, number> {
  const known = store.get<Record<string, number>>(noticedKey) ?? {};
  const noticed = Object.fromEntries(
    losses.map(({ version }) => [version.id, known[version.id] ?? timeOf(version)]),
  );
  try {
    if (JSON.stringify(noticed) !== JSON.stringify(known)) store.put(noticedKey, noticed);
  } catch {
    // Ignore the failed write, which may be due to a full disk. The only effect is that the owner sees the warning
    // about a lost edit for longer.
  }
  return noticed;
}

function describe(
  { key, version, fields, inEffect }: Loss & { readonly key: string },
  deps: LostEditDeps,
): string | null {
  const where = version.by === null ? "" : ` on ${deps.nameOf(version.by)}`;
  const when = `${new Date(version.at).toISOString().slice(0, 16).replace("T", " ")} UTC`;
  const title = deps.rules.titleOf(key, version.text ?? "") ?? coreTitle(key, deps.nameOf);
  const edit = `a change of ${title}, made${where} at ${when},`;
  if (fields === null) return `${edit} is not in effect, because another member had removed it meanwhile`;
  const { merge } = deps.rules.of(key);
  const differences = Object.entries(fields).flatMap(([name, value]) => {
    const explained = merge.explain?.(name, value, inEffect[name]);
    if (explained !== undefined) return explained ?? [];
    return `${isPeerId(name) ? deps.nameOf(name) : name}: ${shown(inEffect[name])} instead of ${shown(value)}`;
  });
  if (differences.length === 0) return null;
  return `${edit} conflicts with a change on another member. The result is ${differences.join("; ")}`;
}

function shown(value: Json | undefined): string {
  const text = value === undefined ? "none" : JSON.stringify(value);
  return text.length > maxValueLength ? `${text.slice(0, maxValueLength)}…` : text;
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
