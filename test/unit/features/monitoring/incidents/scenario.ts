// A healthy cluster of three hosts as incident facts, and the changes that faults make to them.

import type { CephHealth } from "#api/contract/health.ts";
import type { MemberStatus } from "#api/contract/mesh-status.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import { fullDiskConditions } from "#features/cluster/services/system-disk/free-space.ts";
import type { DiskFacts, IncidentFacts } from "#features/monitoring/incidents/facts.ts";
import { noStart } from "#features/monitoring/incidents/start-timer.ts";
import type { HealthCode } from "#health/codes/topics.ts";
import { type Condition, defineCondition, type MemberRef } from "#health/condition.ts";
import { say } from "#health/text.ts";
import { gib, snapshotOf } from "#test/support/placement.ts";
import { healthyStatus } from "../../../api/stub-operations.ts";

export type Change = (facts: IncidentFacts) => IncidentFacts;

const status = healthyStatus();
const now = Date.parse(status.asOf);
export const secondsAgo = (seconds: number): string => new Date(now - seconds * 1000).toISOString();

export const threeHosts = (
  pool: { size?: number; minSize?: number; dataShards?: number } = {},
): Promise<PlacementSnapshot> =>
  snapshotOf({ hosts: { n1: [10], n2: [10], n3: [10] }, pools: [{ name: "data", groups: 8, ...pool }] });

/** The member of the healthy cluster that has this name. */
export const ref = (name: string): MemberRef => ({
  id: status.members.find((one) => one.name === name)?.id ?? "",
  name,
});

/** osd.1 is on n1, osd.2 on n2 and osd.3 on n3. */
const healthy: IncidentFacts = {
  now,
  mesh: { ...status, monitors: { wanted: 3, total: 3, inQuorum: 3, missing: [] } },
  conditions: [],
  missingMonitors: [],
  health: {
    status: "HEALTH_OK",
    checks: [],
    asOf: status.asOf,
    monitors: { total: 3, inQuorum: 3 },
    osds: { total: 3, up: 3, in: 3 },
    pools: 1,
    usage: { totalBytes: 30 * gib, usedBytes: 0, availableBytes: 30 * gib },
  },
  details: {},
  quorum: ["n1", "n2", "n3"],
  groupStates: ["active+clean"],
  snapshot: await threeHosts(),
  canHeal: false,
  recoveryProgressAt: null,
  unavailableMs: 0,
  start: noStart,
  shares: [],
  disks: [1, 2, 3].map((osd) => ({
    osd,
    node: `n${osd}`,
    member: ref(`n${osd}`).id,
    fault: null,
    path: "/dev/sdb",
    process: "running",
    reason: null,
    map: { up: true, in: true },
    downSince: null,
    leaving: false,
    devices: [{ role: "data", name: "sdb", model: "WD40EFRX", serial: `WCC7K123${osd}`, bytes: 10 * gib }],
    damagedGroups: [],
  })),
  formerCrashes: [],
  maintainedSince: new Map(),
  nooutHosts: [],
  spares: [],
  exits: [],
  systemDiskFaults: new Map(),
  voterDiskFaults: new Map(),
  services: [],
  delays: { markOut: 600, moveService: 600 },
};

export const all =
  (...changes: readonly Change[]): Change =>
  (facts) =>
    changes.reduce((changed, change) => change(changed), facts);
export const factsAfter = (...changes: readonly Change[]): IncidentFacts => all(...changes)(healthy);

export const set =
  (change: Partial<IncidentFacts>): Change =>
  (facts) => ({ ...facts, ...change });

export const health =
  (change: Partial<CephHealth>): Change =>
  (facts) => ({ ...facts, health: facts.health && { ...facts.health, ...change } });

/** A health check of Ceph. A code that ends in `!` is an error. */
export const check =
  (marked: string, summary = "", ...detail: readonly string[]): Change =>
  (facts) => {
    const code = marked.replace("!", "");
    const others = (facts.health?.checks ?? []).filter((one) => one.code !== code);
    const checks = [...others, { code, severity: code === marked ? "HEALTH_WARN" : "HEALTH_ERR", summary }];
    return health({ checks })({ ...facts, details: { ...facts.details, [code]: detail } });
  };

export const raised =
  (...conditions: readonly Condition[]): Change =>
  (facts) => ({ ...facts, conditions: [...facts.conditions, ...conditions] });

/** A condition whose own declaration does not matter to the rule under test. */
export const condition = (code: string, problem: string, more: Partial<Condition> = {}): Change =>
  raised({
    ...defineCondition({
      code: code as HealthCode,
      severity: "warning",
      problem: say`${problem}`,
      advice: say`look into it`,
    }).raise(),
    ...more,
  });

export const member =
  (name: string, change: Partial<MemberStatus>): Change =>
  (facts) => ({
    ...facts,
    mesh: {
      ...facts.mesh,
      members: facts.mesh.members.map((one) => (one.name === name ? { ...one, ...change } : one)),
    },
  });

export const disk =
  (osd: number, change: Partial<DiskFacts>): Change =>
  (facts) => ({ ...facts, disks: facts.disks.map((one) => (one.osd === osd ? { ...one, ...change } : one)) });

export const quorumLost = (seconds: number): Change =>
  all(condition("QUORUM_LOST", "no quorum", { severity: seconds < 30 ? "warning" : "error" }), (facts) => ({
    ...facts,
    mesh: { ...facts.mesh, lease: { ...facts.mesh.lease, quorum: "lost", lostSince: secondsAgo(seconds) } },
  }));

export const monitorsSilent = all(
  health({ answers: false }),
  check("NO_ANSWER!", "Ceph's monitors do not answer"),
);

export const osdDown = (osd: number, change: Partial<DiskFacts> = {}): Change =>
  all(
    disk(osd, { map: { up: false, in: true }, downSince: now - 120_000, ...change }),
    check("OSD_DOWN", "1 osds down"),
    check("OSD_HOST_DOWN", "1 host (1 osds) down"),
    check("PG_DEGRADED", "Degraded data redundancy: 4/12 objects degraded (33.333%), 3 pgs degraded"),
    set({ groupStates: ["active+undersized+degraded"] }),
  );

/** The OSD has exited, and its supervisor waits to start it again. An older member reports that. */
export const osdExited = (osd: number, error: string): Change =>
  all(
    osdDown(osd, {
      process: "waiting",
      fault: error === "/dev/sdb is missing" ? "data-missing" : "other",
      reason: `ended with status 1; ${error}`,
    }),
    condition("OSD_DOWN", `osd.${osd} on n${osd} is not running: ${error}`, {
      subject: { daemon: `osd.${osd}` },
    }),
    set({ exits: [{ member: ref(`n${osd}`), kind: "osd", osd, error }] }),
  );

export const monitorDown = (name: string): Change =>
  all(check("MON_DOWN", "1/3 mons down"), health({ monitors: { total: 3, inQuorum: 2 } }), (facts) => ({
    ...facts,
    missingMonitors: [name],
    quorum: facts.quorum.filter((one) => one !== name),
    mesh: { ...facts.mesh, monitors: { wanted: 3, total: 3, inQuorum: 2, missing: [name] } },
  }));

export const silent = (name: string, seconds = 120): Change =>
  all(
    member(name, { presence: "failed", lastSeen: secondsAgo(seconds) }),
    condition("MEMBER_FAILED", `${name} does not answer`),
  );

/** The member has reported that its system disk is full. */
export const fullDisk =
  (name: string): Change =>
  (facts) =>
    raised(...fullDiskConditions(facts.mesh.members, new Set([ref(name).id])))(facts);

export const hostDead = (number: number): Change =>
  all(
    silent(`n${number}`),
    osdDown(number),
    monitorDown(`n${number}`),
    condition("MONITORS_FEW", "2 of 3 monitors are in quorum", { causes: ["MON_DOWN"] }),
  );

export const gateway = (
  nodes: readonly string[],
  movable: readonly string[] = [],
  isStarting = false,
): Change =>
  all(
    set({
      services: [
        {
          kind: "share",
          title: "share gateway",
          outage: "All shares are offline.",
          nodes: nodes.map(ref),
          movable: movable.map((name) => ref(name).id),
          isStarting,
        },
      ],
    }),
    ...nodes.map((name) => member(name, { services: ["mon", "mgr", "mds", "osd", "share"] })),
  );

export const crashes = (daemon: string, count: number): Change =>
  check(
    "RECENT_CRASH",
    `${count} daemons have recently crashed`,
    ...Array.from(
      { length: count },
      (_, at) => `${daemon} crashed on host n2 at 2026-11-22T09:0${at}:00.000000Z`,
    ),
  );

/** A cause, its symptoms, the "severity id code" of its incident, and parts of the incident's text. */
export type Case = [string, Change, string, ...string[]];
