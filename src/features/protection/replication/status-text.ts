import { ago } from "#cli/render/words.ts";
import type { MirrorCopy } from "./contract.ts";

/** The rows of `status` that say how old each copy is. */
export function mirrorRows(copies: readonly MirrorCopy[], asOf: string): [string, string][] {
  return copies.map(({ source, site, direction, copied_at: at }, index) => {
    const where = direction === "sent" ? `at ${site}` : `from ${site}`;
    const age = at === null ? `no complete copy ${where} is known` : `copy ${where} as of ${ago(at, asOf)}`;
    return [index === 0 ? "Mirror" : "", `${source}: ${age}`];
  });
}

/** The line of `status` for scripts. It has no names, because MicroCeph's clients search the output for host names. */
export function mirrorSummary(copies: readonly MirrorCopy[], asOf: string): string {
  if (copies.length === 0) return "";
  const times = copies.flatMap(({ copied_at: at }) => at ?? []).sort();
  const oldest = times[0] === undefined ? "" : ` (oldest: ${ago(times[0], asOf)})`;
  return `Mirrored: ${times.length} of ${copies.length} pools and directories${oldest}\n`;
}
