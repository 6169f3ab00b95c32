import { fieldsOf, type Json } from "#ids/json.ts";
import type { NodeFacts } from "./cluster-document.ts";
import { maxEntryLength } from "./entry-schemas.ts";
import { factLimits } from "./node-facts.ts";

/** The characters reserved for the rest of the entry: the cluster ID, the PeerId and the signature. */
const envelopeLength = 512;
const maxFactsLength = maxEntryLength - envelopeLength;

/**
 * Truncates the lists of addresses, disks, OSDs and services until the facts fit into one entry, and records in
 * `leftOut` how many were dropped. Disks that are available for an OSD are dropped last.
 */
export function fitFacts(facts: NodeFacts): NodeFacts {
  const disks = Array.isArray(facts.disks) ? facts.disks : null;
  let fitting: NodeFacts = {
    ...facts,
    addresses: facts.addresses.slice(0, factLimits.addresses),
    osds: facts.osds.slice(0, factLimits.osds).map(withFittingDevices),
    services: facts.services.slice(0, factLimits.services),
    ...(facts.notAnswering && {
      notAnswering: facts.notAnswering
        .slice(0, factLimits.notAnswering)
        .map((probe) => ({ ...probe, problem: probe.problem.slice(0, factLimits.probeProblem) })),
    }),
  };
  if (disks !== null) {
    const availableLength = maxFactsLength - lengthOf({ ...fitting, disks: [] });
    fitting = { ...fitting, disks: fittingDisks(disks, availableLength) };
  }
  // Drop OSDs from the list only as a last resort, if the facts are still too long without any disks.
  while (lengthOf(fitting) > maxFactsLength && fitting.osds.length > 0) {
    fitting = { ...fitting, osds: fitting.osds.slice(0, Math.floor(fitting.osds.length * 0.9)) };
  }
  const leftOut = Object.fromEntries(
    (["addresses", "disks", "osds", "services"] as const).flatMap((what) => {
      const count = countOf(facts[what]) - countOf(fitting[what]);
      return count > 0 ? [[what, count]] : [];
    }),
  );
  return Object.keys(leftOut).length === 0 ? fitting : { ...fitting, leftOut };
}

/**
 * Truncates an OSD's list of disks to the limit, because an OSD on a logical volume can span any number of disks. Disks
 * with signs of failure are the last to be dropped from the list.
 */
function withFittingDevices(osd: NodeFacts["osds"][number]): NodeFacts["osds"][number] {
  if (osd.devices === undefined || osd.devices.length <= factLimits.devicesOfOsd) return osd;
  const sorted = osd.devices.toSorted((a, b) => (b.signs?.length ?? 0) - (a.signs?.length ?? 0));
  return { ...osd, devices: sorted.slice(0, factLimits.devicesOfOsd) };
}

/** As many disks as fit into `availableLength` characters, in their original order. */
function fittingDisks(disks: readonly Json[], availableLength: number): Json[] {
  const order = [...disks.keys()].sort(
    (a, b) => Number(isAvailable(disks[b])) - Number(isAvailable(disks[a])),
  );
  let length = 0;
  const kept = new Set<number>();
  for (const index of order) {
    length += lengthOf(disks[index]) + 1;
    if (length > availableLength) break;
    kept.add(index);
  }
  return disks.filter((_, index) => kept.has(index));
}

function isAvailable(disk: Json | undefined): boolean {
  return fieldsOf(disk).available === true;
}

function lengthOf(value: unknown): number {
  return JSON.stringify(value).length;
}

function countOf(list: unknown): number {
  return Array.isArray(list) ? list.length : 0;
}
