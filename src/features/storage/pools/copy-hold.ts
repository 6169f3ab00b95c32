// `disk replace` adds a disk before it records the removal of the old one. Another copy would then forbid that removal.
import type { HasClocks, WritesDocument } from "#node/member/member-roles.ts";

/** The setting's value is the time at which the hold lapses, in case its member never returns. */
const holdPrefix = "copies.hold.";
const holdMs = 86_400_000;

/** Runs the work while the leader adds no copy. If the daemon stops meanwhile, the hold stays for the resumed job. */
export async function withoutNewCopies<T>(
  { document, deps }: WritesDocument & HasClocks,
  osd: number,
  signal: AbortSignal,
  work: () => Promise<T>,
): Promise<T> {
  document.setSetting(`${holdPrefix}${osd}`, new Date(deps.now() + holdMs).toISOString());
  try {
    return await work();
  } finally {
    if (!signal.aborted) document.setSetting(`${holdPrefix}${osd}`, null);
  }
}

export function isBeingReplaced(
  osd: number,
  setting: (name: string) => string | undefined,
  now: number,
): boolean {
  return Date.parse(setting(`${holdPrefix}${osd}`) ?? "") > now;
}
