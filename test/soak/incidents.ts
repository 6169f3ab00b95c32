import { setTimeout as delay } from "node:timers/promises";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { type LabIncidents, textOf } from "#test/lab/support/incidents.ts";
import { type Fault, type FaultName, witnessOf } from "./faults.ts";

const pollMs = 2_000;
/** A fault that has not been reported at its planned end is prolonged up to this duration. */
const longestFaultMs = 60_000;

/** The codes of which one must be reported for each kind of fault; null if no incident is expected. */
const expectedCodes: Readonly<Record<FaultName, readonly string[] | null>> = {
  power: ["HOST_DOWN"],
  reboot: ["IN_MAINTENANCE"],
  cable: ["HOST_DOWN"],
  pause: ["HOST_DOWN"],
  "one-way": ["LINK_BROKEN"],
  "full-disk": ["SYSTEM_DISK_FULL"],
  "system-dead": ["SYSTEM_DISK_FAILED"],
  "system-hang": ["SYSTEM_DISK_FAILED"],
  "disk-dead": ["DISK_FAILED"],
  "disk-hang": ["DISK_HUNG"],
  // A slow disk still works, and an unreadable disk is noticed only when something is read from it.
  // SYSTEM_DISK_SLOW may appear, but only if the round lasts for five minutes.
  "system-slow": null,
  "disk-slow": null,
  "disk-errors": null,
  // TCP repeats the lost packets, so every member and daemon keeps answering.
  loss: null,
  // Only the clock of microcephd is changed, and nothing depends on it. The monitors keep the right time.
  clock: null,
  // No member is left to report it.
  "all-off": null,
};

export interface Endured {
  /** The first incident that named the fault, with the seconds after which it was seen. */
  readonly reported: { readonly code: string; readonly seconds: number } | null;
  readonly violations: readonly string[];
}

/** Lets a fault last, and checks that an unaffected member reports it and does not count the copies of a lost host. */
export async function endure(incidents: Pick<LabIncidents, "list">, fault: Fault): Promise<Endured> {
  const { name, host, seconds } = fault;
  const codes = expectedCodes[name];
  if (codes === null) return delay(seconds * 1000, { reported: null, violations: [] });
  const witness = witnessOf(fault);
  const start = performance.now();
  const violations = new Set<string>();
  let reported: Endured["reported"] = null;
  let listed: Incident[] = [];
  while (performance.now() - start < (reported === null ? longestFaultMs : seconds * 1000)) {
    await delay(pollMs);
    listed = await incidents.list(witness);
    const found = listed.find(({ code, title }) => codes.includes(code) && title.includes(host));
    if (found) reported ??= { code: found.code, seconds: (performance.now() - start) / 1000 };
    if (found?.code === "HOST_DOWN" && found.data?.state === "safe")
      violations.add(`during ${name} on ${host}, ${witness} reports that all copies exist`);
  }
  if (reported === null) {
    const seen = JSON.stringify(listed.map(textOf));
    violations.add(`${witness} does not report ${name} on ${host} as ${codes.join(" or ")}, but: ${seen}`);
  }
  return { reported, violations: [...violations] };
}
