import { defaultBudget, mib } from "#ceph/plan/memory-budget.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { formatBytes } from "#ids/byte-size.ts";
import type { MemoryFacts } from "#state/document/cluster-document.ts";

/** The setting of the document that holds a member's budget in bytes. */
export function budgetSetting(handle: string): string {
  return `memory-budget.${handle}`;
}

/** The budget that the operator has set for a member; null if there is none, or if the value is not a size. */
export function configuredBudget(settings: Readonly<Record<string, string>>, handle: string): number | null {
  const value = settings[budgetSetting(handle)] ?? "";
  return /^[1-9]\d{0,14}$/.test(value) ? Number(value) : null;
}

/** A configured budget no longer applies if the host has shrunk below it. */
export function effectiveBudget(totalBytes: number, configuredBytes: number | null): number {
  return configuredBytes !== null && configuredBytes <= totalBytes
    ? configuredBytes
    : defaultBudget(totalBytes);
}

/** Throws SETTING_REFUSED, with the nearest possible budget, unless the node can keep to this one. */
export function checkBudget(
  node: string,
  bytes: number,
  { totalBytes, minimumBytes }: Pick<MemoryFacts, "totalBytes" | "minimumBytes">,
): void {
  if (bytes >= minimumBytes && bytes <= totalBytes) return;
  const isTooLarge = bytes > totalBytes;
  const reason = isTooLarge
    ? `it has only ${formatBytes(totalBytes)}`
    : `its daemons need at least ${formatBytes(minimumBytes)}`;
  const nearest = isTooLarge ? Math.floor(totalBytes / mib) : Math.ceil(minimumBytes / mib);
  // No button: only a command sets a budget.
  const hint =
    minimumBytes > totalBytes
      ? `No memory budget is large enough for the daemons of ${node}. Add memory, or move a disk or a service to another node.`
      : `To set the closest budget that is possible, run: microceph memory set ${nearest}M --target ${node}`;
  throw new MicrocephError(
    "SETTING_REFUSED",
    `cannot give ${node} a memory budget of ${formatBytes(bytes)}: ${reason}`,
    {
      hint,
      data: { node, totalBytes, minimumBytes },
    },
  );
}
