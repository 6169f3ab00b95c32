import type { Survival } from "#features/storage/capacity/contract.ts";
import { singleHostText } from "#features/storage/capacity/words.ts";
import { counted } from "#ids/counted.ts";

/**
 * Which further failures the cluster survives. It speaks of data loss only if the placement model predicts one. That model
 * knows nothing of gateways or networks, so it promises no access while there is an incident.
 */
export function survivalWords(
  survival: Survival,
  hasIncident = false,
  hasDataPools = true,
): readonly [headline: string, text: string] {
  const { hosts, disks, isBlocked, risksData, slowHosts, singleHostServices, overflowingOsd } = survival;
  const usual = hasIncident ? "No data would be lost." : "Your data would stay safe and available.";
  const promise =
    overflowingOsd === undefined
      ? usual
      : `No data would be lost, but writes can stop later if only disk ${overflowingOsd} fails.`;
  if (hosts === null || disks === null)
    return ["Unknown", "The cluster cannot tell right now which failures it would survive."];
  if (isBlocked && !hasDataPools) return ["Not ready", "The cluster cannot store data yet."];
  if (isBlocked) return ["No margin", "Some data is already unavailable for reading or writing."];
  if (hosts > 0 && singleHostServices !== undefined)
    return [
      `${counted(hosts, "node")} can fail`,
      `No data would be lost, but ${singleHostText(singleHostServices)}.`,
    ];
  if (hosts > 0 && slowHosts !== undefined) {
    const text = `Your data would stay safe, but access could pause for minutes, because of a slow system disk in ${slowHosts.join(", ")}.`;
    return [`${counted(hosts, "node")} can fail`, text];
  }
  if (hosts > 0) return [`${counted(hosts, "node")} can fail`, promise];
  if (disks > 0) {
    const ofNode = risksData
      ? "If a whole node is lost, data can be lost with it."
      : "If a whole node fails, access can pause, but no data is lost.";
    return [`${counted(disks, "disk")} can fail`, `${promise} ${ofNode}`];
  }
  return [
    "No margin",
    risksData
      ? "Some data is on only one disk. If that disk fails, the data is lost."
      : "If one more disk fails, access can pause, but no data is lost.",
  ];
}

export const recommendedCopies = 3;

/** The lowest number of copies that a pool keeps, and at most the recommended number. */
export function fewestCopies(pools: readonly { readonly size: number; readonly erasure: boolean }[]): number {
  return Math.min(recommendedCopies, ...pools.filter(({ erasure }) => !erasure).map(({ size }) => size));
}
