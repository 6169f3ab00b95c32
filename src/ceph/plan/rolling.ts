import { cephWarnings } from "#version/series.ts";
import { longestLeap } from "#version/upgrade-path.ts";

/** Ceph's own daemons, in the order in which an upgrade restarts them (Ceph's "Upgrading non-cephadm clusters"). */
export const coreOrder: readonly string[] = ["mon", "mgr", "osd", "mds"];

export interface RunningDaemon {
  readonly type: string;
  /** The handle of the daemon's host, or the OSD's number. */
  readonly id: string;
  readonly host: string;
  /** The version that the daemon reports, such as `ceph version 16.2.15 (…) pacific (stable)`. */
  readonly running: string;
  /** The installed version of a program that is not part of Ceph. By default, the host's Ceph version applies. */
  readonly installed?: string;
  /** True if the daemon's binary or libraries are from an earlier package, whatever its version says. */
  readonly outdated?: boolean;
  /** True if the daemon is the active one, and others are its standbys. */
  readonly active: boolean;
  /**
   * True if the daemon is not running. The upgrade does not start such a daemon. The daemon runs the installed version
   * whenever it next starts.
   */
  readonly down: boolean;
}

export interface RollingFacts {
  readonly daemons: readonly RunningDaemon[];
  /** The daemons that run on their hosts but have not registered with the monitors. Their versions are unknown. */
  readonly starting?: readonly Pick<RunningDaemon, "type" | "id" | "host">[];
  /** The types of the services, in the order in which they are restarted after Ceph's own daemons. */
  readonly services: readonly string[];
  /** The Ceph version that each host has installed. Hosts that do not answer are absent. */
  readonly installed: ReadonlyMap<string, string>;
  /** The oldest release that the OSD map allows OSDs to run. */
  readonly requiredRelease: string;
}

export interface RollingStep {
  readonly type: string;
  readonly id: string;
  readonly host: string;
  readonly running: string;
  readonly installed: string;
}

/**
 * The daemons that must restart to run the installed version, in order: monitors, managers, OSDs host by host, metadata
 * servers, and services. Standby daemons restart before active ones. With `all`, daemons that are up to date restart
 * too.
 */
export function planRolling(facts: RollingFacts, all: boolean): RollingStep[] {
  const order = [...coreOrder, ...facts.services];
  return facts.daemons
    .flatMap(({ active, down, outdated = false, ...daemon }) => {
      const installed = daemon.installed ?? facts.installed.get(daemon.host);
      if (down || installed === undefined || (!all && !outdated && installed === daemon.running)) return [];
      return [{ ...daemon, installed, active }];
    })
    .sort(
      (a, b) =>
        order.indexOf(a.type) - order.indexOf(b.type) ||
        Number(a.active) - Number(b.active) ||
        (a.host === b.host ? a.id.localeCompare(b.id, "en", { numeric: true }) : a.host < b.host ? -1 : 1),
    )
    .map(({ active: _, ...step }) => step);
}

/** The names of the daemons that ran on each host at one moment. A host that did not report its daemons is absent. */
export type UnitsByHost = Readonly<Record<string, readonly string[]>>;

/**
 * The restarts that an earlier plan lacks. Ceph's maps do not list a daemon while it starts, although that daemon has
 * already loaded its binary and its settings. A daemon that is still starting counts as outdated.
 * @param earlier the daemons that ran when the change took effect. Any other daemon has started with the change.
 */
export function planMissed(
  facts: RollingFacts,
  all: boolean,
  planned: readonly Pick<RollingStep, "type" | "id">[],
  earlier: UnitsByHost = {},
): RollingStep[] {
  const ranEarlier = ({ type, id, host }: Pick<RollingStep, "type" | "id" | "host">): boolean =>
    earlier[host]?.includes(`${type}.${id}`) ?? true;
  const starting = (facts.starting ?? [])
    .filter(ranEarlier)
    .map((daemon): RunningDaemon => ({ ...daemon, running: "unknown", active: false, down: false }));
  // Only Ceph's own daemons can be missed, and those have no `installed` field. A host reports every other program even
  // while it starts. Such a program is new if the plan lacks it, for example because it has followed the virtual IP.
  const daemons = [...facts.daemons, ...starting]
    .filter(
      ({ type, id, installed }) =>
        installed === undefined && !planned.some((step) => step.type === type && step.id === id),
    )
    .map((daemon) => (all && ranEarlier(daemon) ? { ...daemon, outdated: true } : daemon));
  return planRolling({ ...facts, daemons }, false);
}

/** The release that every OSD runs after the restarts, if it is newer than the required release; otherwise null. */
export function nextRelease(facts: RollingFacts): string | null {
  const osds = facts.daemons.filter(({ type }) => type === "osd");
  const names = new Set(osds.map(({ host, running }) => releaseOf(facts.installed.get(host) ?? running)));
  const [name] = names;
  if (names.size !== 1 || name === undefined || name === null) return null;
  // Ceph's release names are in alphabetical order.
  return name > facts.requiredRelease ? name : null;
}

/** The versions that support keys of the newer type, for use in messages. */
export const newerKeyVersions = "Ceph 19.2.6 or a later 19.x, or 20.2.4 or later";

/** Ceph names its releases alphabetically: Pacific is 16, Umbrella is 21. */
const releaseNumber = (name: string): number => name.charCodeAt(0) - "a".charCodeAt(0) + 1;

/**
 * Explains why the installed version must not be started; null if it may be. Ceph upgrades by at most two releases at a
 * time, and never downgrades (its "Before upgrading" notes).
 */
export function refusedLeap({ daemons, installed, requiredRelease }: RollingFacts): string | null {
  for (const { type, id, host, running, ...own } of daemons) {
    const program = own.installed ?? installed.get(host) ?? running;
    if (knowsNewerKeys(running) && releaseOf(program) !== null && !knowsNewerKeys(program)) {
      return `${type}.${id} runs ${shortVersion(running)}, but ${host} has ${shortVersion(program)} installed, which cannot read keys of the newer type (aes256k). Install ${newerKeyVersions}.`;
    }
    const [from, to] = [releaseOf(running), releaseOf(program)];
    if (from === null || to === null) continue;
    if (releaseNumber(to) < releaseNumber(from)) {
      return `${type}.${id} runs ${from}, but ${host} has ${to} installed. Ceph cannot be downgraded. Install ${from} or later there.`;
    }
    const oldest = requiredRelease !== "" && requiredRelease < from ? requiredRelease : from;
    const [start, target] = [releaseNumber(oldest), releaseNumber(to)];
    if (target - start > longestLeap) {
      const between =
        target - start === longestLeap + 1 ? `${start + 1} or ${start + 2}` : start + longestLeap;
      return `${host} has ${to} installed, but the cluster is at ${oldest}. Ceph upgrades by at most two releases at a time. Upgrade to Ceph ${between} first.`;
    }
  }
  return null;
}

/** What the operator should know before the daemons move to the installed release. */
export function releaseWarnings({ daemons, installed }: RollingFacts): string[] {
  const warnings = daemons
    .filter(({ type }) => type === "mon")
    .flatMap(({ host, running }) =>
      cephWarnings(shortVersion(running), shortVersion(installed.get(host) ?? "")),
    );
  return [...new Set(warnings)];
}

/** Whether a Ceph version supports keys of the newer type (CVE-2025-30156). */
export function knowsNewerKeys(version: string): boolean {
  const [major = 0, minor = 0, patch = 0] = shortVersion(version)
    .split(/[^0-9]/)
    .map(Number);
  const since = { 19: 206, 20: 204 }[major];
  return since === undefined ? major > 20 : minor * 100 + patch >= since;
}

/**
 * The daemons and hosts whose Ceph version cannot read keys of the newer type. Such keys would lock each of them out.
 */
export function withoutNewerKeys({ daemons, installed }: RollingFacts): string[] {
  const running = daemons.flatMap(({ type, id, running: version, down, installed: ownProgram }) =>
    // Daemons that are not part of Ceph are skipped, because their version does not show which key types they can read.
    ownProgram !== undefined || down || knowsNewerKeys(version) ? [] : [`${type}.${id}`],
  );
  const hosts = [...installed].flatMap(([host, version]) => (knowsNewerKeys(version) ? [] : [host]));
  return [...running, ...hosts];
}

/** The warning for a cluster in which some hosts support keys of the newer type, but those in `behind` do not. */
export function keysHeldBack({ installed }: RollingFacts, behind: readonly string[]): string[] {
  if (behind.length === 0 || ![...installed.values()].some(knowsNewerKeys)) return [];
  return [
    `Ceph's keys are not changed to the newer type (aes256k), because the Ceph version on ${behind.join(", ")} cannot read that type. Install ${newerKeyVersions} there, and run this command again.`,
  ];
}

/** The facts as they will be when every daemon on a reachable host runs the installed version. */
export function afterRolling(facts: RollingFacts): RollingFacts {
  const daemons = facts.daemons.map((one) => ({
    ...one,
    running: one.installed ?? facts.installed.get(one.host) ?? one.running,
  }));
  return { ...facts, daemons };
}

const releaseNames: Readonly<Record<string, string>> = {
  16: "pacific",
  17: "quincy",
  18: "reef",
  19: "squid",
  20: "tentacle",
  21: "umbrella",
};

/**
 * The release name of a version line: `reef` for `ceph version 18.2.7 (…) reef (stable)`; null for any other text. If
 * the major version number is known, the name is derived from that number, because Ceph 21.2.0 describes itself as
 * `dev`.
 */
export function releaseOf(version: string): string | null {
  const known = releaseNames[/^ceph version (\d+)\./.exec(version)?.[1] ?? ""];
  return known ?? /\)\s+(?!dev\b)([a-z]+)\s+\(/.exec(version)?.[1] ?? null;
}

/** The version number alone, such as `18.2.7`. */
export function shortVersion(version: string): string {
  return /\b\d+\.\d+\.\d+\S*/.exec(version)?.[0] ?? version;
}
