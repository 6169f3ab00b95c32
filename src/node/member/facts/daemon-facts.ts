import { type DeviceRecord, readDeviceRecords } from "#ceph/daemons/osd/osd-device-records.ts";
import { readStoreSize } from "#ceph/daemons/osd/osd-expansion.ts";
import { killedExit } from "#ceph/runner/last-exit.ts";
import type { UnitStatus } from "#ceph/runner/runner.ts";
import type { CephNode } from "#control/ceph-node.ts";
import type { LogLines } from "#health/log-quote.ts";
import type { NodeFacts, OsdDevice } from "#state/document/cluster-document.ts";
import { factLimits } from "#state/document/node-facts.ts";
import type { CrashLoops } from "./crash-loops.ts";

export interface DaemonFacts {
  readonly facts: Pick<NodeFacts, "osds" | "services" | "failing" | "exits" | "missingExports">;
  /** True if all daemons are running and none has a fault. */
  readonly isWell: boolean;
  readonly units: readonly UnitStatus[];
}

/**
 * The facts that a member publishes about its Ceph daemons. This reads about twenty files per OSD. `now` is a Unix time
 * in milliseconds.
 */
export async function readDaemonFacts(
  cephNode: CephNode,
  crashLoops: CrashLoops,
  now: number,
): Promise<DaemonFacts> {
  const units = await cephNode.deps.runner.list();
  const processes = await crashLoops.note(units, now);
  const osds = await cephNode.osds(processes);
  const typesOf = (names: readonly string[]): string[] =>
    [...new Set(names.map((unit) => cephNode.kinds.typeOfUnit(unit)))].sort();
  const services = typesOf(units.map(({ unit }) => unit));
  const failingUnits = [...processes].filter(([, { state }]) => state === "waiting");
  const failing = typesOf(failingUnits.map(([unit]) => unit));
  const exits = failingUnits
    .slice(0, factLimits.exits)
    .map(([unit, { reason, lastExit, lastError = null }]) => {
      const kind = cephNode.kinds.typeOfUnit(unit);
      // A killed daemon logs nothing, so the last error in its log would be an old one.
      const error = lastExit === killedExit ? reason : lastError;
      const logLines = lastExit !== killedExit && lastError !== null && { logLines: [lastError] };
      return { kind, error, ...logLines, ...(kind === "osd" && { osd: Number(unit.slice("osd.".length)) }) };
    });
  const devices = await Promise.all(osds.map(({ osd }) => readDeviceRecords(cephNode.deps.paths, osd)));
  // A size that cannot be read must not keep the state of the daemons from being published.
  const sizes = (
    await Promise.allSettled(osds.map(({ osd }) => readStoreSize(cephNode.deps.paths.dataDir("osd", osd))))
  ).map((one) => (one.status === "fulfilled" ? one.value : null));
  const faults: Partial<NodeFacts> = {};
  for (const { kind, daemon } of cephNode.daemons.all()) {
    if (services.includes(kind.type)) Object.assign(faults, await daemon.faults?.());
  }
  const allRun = [...units, ...osds].every(({ state }) => state === "running");
  return {
    facts: {
      osds: osds.map(({ osd, path, uuid, state, reason, logLines, fault, encrypted, unencrypted }, at) => ({
        osd,
        path,
        uuid,
        state,
        ...(reason === null ? {} : publishedReason(reason, logLines)),
        ...(fault === null ? {} : { fault }),
        ...((encrypted || osds[at]?.isOnLuksMapping) && { encrypted: true }),
        ...(unencrypted && { unencrypted }),
        ...(sizes[at]?.addedBytes ? { enlarged: sizes[at] } : {}),
        ...(devices[at]?.length ? { devices: devices[at].map(publishedDevice) } : {}),
      })),
      services,
      failing,
      ...(exits.length > 0 && { exits }),
      ...faults,
    },
    units,
    isWell:
      allRun &&
      failing.length + Object.keys(faults).length === 0 &&
      osds.every(({ reason }) => reason === null),
  };
}

/** Version 0.4.0 recognises a failed disk by the OSD's log line in `reason`, so `reason` still includes that line. */
export function publishedReason(
  reason: string,
  logLines: LogLines | undefined,
): Pick<NodeFacts["osds"][number], "reason" | "separated"> {
  return {
    reason: [reason, ...(logLines ?? [])].filter(Boolean).join("; ").slice(0, 500),
    ...(logLines && { separated: { reason: reason.slice(0, 500), logLines: [...logLines] } }),
  };
}

export function publishedDevice({
  role,
  name,
  model,
  serial,
  bytes,
  signs = [],
  hasSmart,
  isAcceptable,
}: DeviceRecord): OsdDevice {
  return {
    role,
    name,
    model,
    serial,
    bytes,
    ...(signs.length > 0 && { signs }),
    ...(hasSmart !== undefined && { hasSmart }),
    ...(isAcceptable && { isAcceptable }),
  };
}
