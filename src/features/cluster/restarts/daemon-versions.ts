import { z } from "zod";
import { coreOrder, type RollingFacts, type RunningDaemon, shortVersion } from "#ceph/plan/rolling.ts";
import { managers } from "#control/services/fail-over.ts";
import { daemonRemovedBy } from "#control/services/placed-daemons.ts";
import type { Handle } from "#ids/ids.ts";
import { type NamedMember, namedMembers, osdsOf } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { type InstalledPrograms, ownPrograms } from "./installed-programs.ts";
import { type MemberInstallation, programsOfMembers } from "./member-programs.ts";

const entry = z.object({
  start_epoch: z.int().default(0),
  metadata: z.object({ id: z.string(), ceph_version: z.string().default("") }),
});

const serviceMap = z.object({ services: z.record(z.string(), z.unknown()).default({}) });
const service = z
  .object({ daemons: z.record(z.string(), z.union([z.string(), entry])).default({}) })
  .prefault({});

/**
 * The version of each daemon of one type, from the answer of `ceph service dump`. Only a daemon's latest run counts,
 * because a run that was killed stays in the map for minutes.
 */
export function serviceVersions(dump: unknown, type: string): { name: string; ceph_version: string }[] {
  const runs = Object.values(service.parse(serviceMap.parse(dump).services[type]).daemons)
    .filter((one) => typeof one !== "string")
    .sort((a, b) => a.start_epoch - b.start_epoch);
  const nameOf = (id: string): string => (id.startsWith(`${type}.`) ? id.slice(type.length + 1) : id);
  const versions = new Map(runs.map(({ metadata }) => [nameOf(metadata.id), metadata.ceph_version]));
  return [...versions].map(([name, ceph_version]) => ({ name, ceph_version }));
}

const callTimeoutMs = 30_000;

const monMetadata = z.array(z.object({ name: z.string(), ceph_version: z.string().default("") }));
const osdMetadata = z.array(z.object({ id: z.int(), ceph_version: z.string().default("") }));
const osdMap = z.object({
  require_osd_release: z.string().default(""),
  osds: z.array(z.object({ osd: z.int(), up: z.int() })).default([]),
});

export interface DaemonVersions extends RollingFacts {
  readonly nodes: { node: string; ceph: string; running: string[]; product: string; problem: string }[];
  readonly members: readonly MemberInstallation[];
  readonly names: ReadonlyMap<string, NamedMember>;
}

/**
 * What Ceph reports as running, and what each reachable member has installed.
 * @param withPending whether a release that waits for approval counts as installed
 */
export async function readDaemonVersions(
  cluster: KnowsMembers & Pick<MemberContext, "deps" | "forward">,
  signal: AbortSignal,
  withPending = true,
): Promise<DaemonVersions> {
  const ceph = commandsOf(cluster);
  const call = { deadlineMs: callTimeoutMs, signal };
  const members = namedMembers(cluster);
  const { kinds } = cluster.deps.cephNode;
  const [mons, mgrs, mdss, osds, active, mds, services, dump, nodes] = await Promise.all([
    ceph.run(["mon", "metadata"], call).then((answer) => monMetadata.parse(answer)),
    ceph.run(["mgr", "metadata"], call).then((answer) => monMetadata.parse(answer)),
    ceph.run(["mds", "metadata"], call).then((answer) => monMetadata.parse(answer)),
    ceph.run(["osd", "metadata"], call).then((answer) => osdMetadata.parse(answer)),
    managers(ceph, call),
    ceph.mdsStat(call),
    ceph.run(["service", "dump"], call),
    ceph.run(["osd", "dump"], call).then((answer) => osdMap.parse(answer)),
    programsOfMembers(cluster, signal),
  ]);
  const hostOf = new Map<number, string>(
    members.flatMap(({ id, handle }) =>
      osdsOf(cluster, id).map(({ osd }): [number, string] => [osd, handle]),
    ),
  );
  // The service map keeps a daemon for a minute after it was removed (mgr_service_beacon_grace).
  const isOff = (type: string, host: string): boolean =>
    members.some(({ handle }) => handle === host) &&
    daemonRemovedBy(cluster.journal.entries(), type, host as Handle) !== null;
  const mapped = (type: string) => serviceVersions(services, type).filter(({ name }) => !isOff(type, name));
  const named = (
    type: RunningDaemon["type"],
    daemons: readonly { readonly name: string; readonly ceph_version: string }[],
    actives: readonly (string | null)[] = [],
  ): RunningDaemon[] =>
    daemons.map(({ name, ceph_version }) => ({
      type,
      id: name,
      host: name,
      running: ceph_version,
      active: actives.includes(name),
      down: false,
    }));
  const outdated = new Set(nodes.flatMap(({ programs }) => programs?.outdated_units ?? []));
  const kept = new Set(nodes.flatMap(({ programs }) => programs?.kept_units ?? [])).difference(outdated);
  const buildOf = (programs: InstalledPrograms | null): string =>
    (withPending && (programs?.pending_ceph || programs?.candidate_ceph)) || (programs?.ceph ?? "");
  const mappedTypes = kinds.services.filter(({ cephx }) => cephx?.inServiceMap).map(({ type }) => type);
  const daemons = [
    ...named("mon", mons),
    ...named("mgr", mgrs, [active.active]),
    ...osds.map(
      ({ id, ceph_version }): RunningDaemon => ({
        type: "osd",
        id: String(id),
        host: hostOf.get(id) ?? "",
        running: ceph_version,
        active: false,
        down: dump.osds.find(({ osd }) => osd === id)?.up !== 1,
      }),
    ),
    ...named("mds", mdss, mds.active),
    ...mappedTypes.flatMap((type) => named(type, mapped(type))),
    ...nodes.flatMap(({ handle, programs }) => unlistedDaemons(handle, programs)),
  ]
    .filter((one) => one.running !== "")
    .map((one) => (kept.has(`${one.type}.${one.id}`) ? { ...one, installed: one.running } : one))
    .map((one) => ({ ...one, outdated: outdated.has(`${one.type}.${one.id}`) }));
  const installed = new Map(
    nodes.flatMap(({ handle, programs }): [string, string][] =>
      buildOf(programs) === "" ? [] : [[handle, buildOf(programs)]],
    ),
  );
  const registered = new Set(daemons.filter(({ down }) => !down).map(({ type, id }) => `${type}.${id}`));
  const starting = nodes.flatMap(({ handle: host, programs }) =>
    (programs?.running_units ?? []).flatMap((unit) => {
      const type = [...coreOrder, ...mappedTypes].find((one) => unit.startsWith(`${one}.`));
      if (type === undefined || registered.has(unit) || (mappedTypes.includes(type) && isOff(type, host)))
        return [];
      return { type, id: unit.slice(type.length + 1), host };
    }),
  );
  const runningOn = (handle: string): string[] => {
    const own = daemons.filter(
      ({ type, host, down }) => host === handle && !down && coreOrder.some((one) => one === type),
    );
    return [...new Set(own.map(({ running }) => shortVersion(running)))].sort();
  };
  return {
    daemons,
    starting,
    services: kinds.services.map(({ type }) => type),
    installed,
    members: nodes,
    requiredRelease: dump.require_osd_release,
    names: new Map(members.map((member) => [member.handle, member])),
    nodes: nodes
      .map(({ name, handle, programs, problem }) => ({
        node: name,
        ceph: shortVersion(buildOf(programs)),
        running: runningOn(handle),
        product: programs?.product ?? "",
        problem,
      }))
      .sort((a, b) => a.node.localeCompare(b.node, "en", { numeric: true })),
  };
}

/** The daemons of a node that Ceph's maps do not list. Their host reports whether they run what is installed. */
function unlistedDaemons(handle: string, programs: InstalledPrograms | null): RunningDaemon[] {
  return Object.entries(ownPrograms.parse(programs ?? {})).flatMap(([type, program]) => {
    if (program === null) return [];
    const { installed, replaced } = program;
    const running = replaced ? "an earlier one" : installed;
    return { type, id: handle, host: handle, running, installed, active: false, down: false };
  });
}
