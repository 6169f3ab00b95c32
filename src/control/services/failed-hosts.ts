import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { firstAddress } from "#ceph/command/published-addresses.ts";
import { answersAt, type Listens, sendsBanner } from "#ceph/daemons/listens.ts";
import { hostOf } from "#ceph/plan/moves.ts";
import type { CountedDaemon } from "#ceph/plan/service-daemons.ts";
import type { Handle } from "#ids/ids.ts";
import type { Planner } from "../engine/controller.ts";
import type { PlannedMember, PlannerDeps } from "../engine/planner-deps.ts";
import { evictAll } from "./cephfs-sessions.ts";
import { failOver } from "./fail-over.ts";
import { evictManager, reconnectMs } from "./manager-mounts.ts";
import { deployedDaemons } from "./placed-daemons.ts";
import { TakeoverWatch } from "./takeover-watch.ts";

const callTimeoutMs = 10_000;
const pollIntervalMs = 1_000;
/**
 * The time between two checks of a host that stays offline. Each check starts processes, and a host may be offline for
 * days.
 */
const recheckIntervalMs = 300_000;
/** A host whose system disk hangs loses its Ceph daemons some seconds after microcephd, so the first checks repeat. */
const earlyChecks = { intervalMs: 3_000, durationMs: 15_000 };

const name = z.string().max(256);
const osdSchema = z.object({ osd: z.int(), up: z.int(), public_addrs: firstAddress });
type OsdAddress = z.infer<typeof osdSchema>;
/** The state and the address of each OSD in `osd dump`. */
const osdPlaces = z.object({ osds: z.array(osdSchema).max(100_000) });
const mdsSchema = z.object({ name, addrs: firstAddress });
const serversSchema = z.object({
  fsmap: z.object({
    filesystems: z.array(z.object({ mdsmap: z.object({ info: z.record(z.string(), mdsSchema) }) })).max(1024),
  }),
});
const managerSchema = z.object({ active_name: name, active_addrs: firstAddress });

export interface FailedHostsDeps
  extends Pick<
    PlannerDeps,
    "ceph" | "kinds" | "entries" | "members" | "isUnreachable" | "later" | "explain" | "now"
  > {
  /** Whether a daemon answers at an address. By default, a connection is attempted. */
  readonly listens?: Listens;
}

/**
 * The planner that marks the daemons of a failed host as down in Ceph. The mesh detects a failed host within a few
 * seconds. Ceph itself would take twenty seconds, during which writes are blocked. A daemon that still answers is not
 * marked down, because in that case only microcephd has stopped on its host.
 *
 * The planner also evicts the CephFS sessions of the failed host's gateways. Otherwise a metadata server that takes
 * over would wait five minutes for an NFS gateway on that host.
 */
export function failedHostsPlanner(deps: FailedHostsDeps): Planner {
  /** The time of each host's next check. */
  const nextCheck = new Map<Handle, number>();
  const firstCheck = new Map<Handle, number>();
  /** What was reported to Ceph about each host, until that host is back. */
  const reports = new Map<Handle, string>();
  /**
   * For each host whose manager has failed, the time until which this planner keeps evicting that manager's CephFS
   * sessions. Until then, a metadata server that takes over may be waiting for those sessions.
   */
  const evictUntil = new Map<Handle, number>();
  const takeover = new TakeoverWatch(deps.now);

  /** True if there is at least one address, and no daemon answers at any of them. */
  async function isGone(addresses: readonly string[]): Promise<boolean> {
    return (
      addresses.length > 0 &&
      !(await Promise.all(addresses.map((one) => answersAt(one, deps.listens ?? sendsBanner)))).includes(true)
    );
  }

  /**
   * The host's OSDs that Ceph still considers up. If any of them answers, the host is alive, and the result is empty.
   */
  async function lostOsds(host: PlannedMember, ceph: CephCommands, call: CallOptions): Promise<OsdAddress[]> {
    const { osds } = osdPlaces.parse(await ceph.run(["osd", "dump"], call));
    const isOn = (address: string): boolean => host.addresses.includes(hostOf(address));
    const up = osds.filter((osd) => osd.up === 1 && isOn(osd.public_addrs));
    return (await isGone(up.map((osd) => osd.public_addrs))) ? up : [];
  }

  /**
   * Which daemons on this failed host need a failover: `mds`, `mgr`, both or neither. A daemon is listed if Ceph still
   * considers it active, but it no longer answers at its address.
   */
  async function lostServers(
    { handle }: PlannedMember,
    ceph: CephCommands,
    call: CallOptions,
  ): Promise<CountedDaemon[]> {
    const { fsmap } = serversSchema.parse(await ceph.run(["mds", "stat"], call));
    const servers = fsmap.filesystems.flatMap(({ mdsmap }) => Object.values(mdsmap.info));
    const mgr = managerSchema.parse(await ceph.run(["mgr", "dump"], call));
    const daemonAddresses = {
      mds: servers.flatMap((server) => (server.name === handle ? [server.addrs] : [])),
      mgr: mgr.active_name === handle ? [mgr.active_addrs] : [],
    };
    const [noMds, noMgr] = await Promise.all([isGone(daemonAddresses.mds), isGone(daemonAddresses.mgr)]);
    return [...(noMds ? (["mds"] as const) : []), ...(noMgr ? (["mgr"] as const) : [])];
  }

  async function reportFailure(host: PlannedMember, ceph: CephCommands, call: CallOptions): Promise<void> {
    const { handle } = host;
    const waitMs = (nextCheck.get(handle) ?? 0) - deps.now();
    if (waitMs > 0 && waitMs <= earlyChecks.intervalMs) deps.later(waitMs);
    if (waitMs > 0) return;
    // Probe the MDS and mgr in parallel, but mark OSDs down first: every write is blocked on them.
    const probing = lostServers(host, ceph, call);
    probing.catch(() => undefined);
    const osds = await lostOsds(host, ceph, call);
    // A live OSD exits when it is marked down for the sixth time in ten minutes (osd_max_markdown_count). Its
    // supervisor then restarts it.
    if (osds.length > 0) await ceph.run(["osd", "down", ...osds.map(({ osd }) => String(osd))], call);
    const servers = await probing;
    // When a manager is failed over, Ceph blocklists only those of its CephFS sessions that the manager had registered
    // with the monitors. Schedule the eviction of the manager's remaining sessions.
    if (servers.includes("mgr")) evictUntil.set(handle, deps.now() + reconnectMs);
    if (servers.includes("mds")) takeover.begin();
    for (const type of servers) await failOver(ceph, type, handle, call);
    const lost = [...osds.map(({ osd }) => `osd.${osd}`), ...servers.map((type) => `${type}.${handle}`)];
    const since = firstCheck.getOrInsert(handle, deps.now());
    const isEarly = lost.length === 0 && deps.now() - since < earlyChecks.durationMs;
    nextCheck.set(handle, deps.now() + (isEarly ? earlyChecks.intervalMs : recheckIntervalMs));
    if (isEarly) deps.later(earlyChecks.intervalMs);
    if (lost.length === 0) return;
    reports.set(
      handle,
      `${handle} has failed, so its daemons were marked as down in Ceph: ${lost.join(", ")}`,
    );
    deps.explain("hosts", [...reports.values()]);
  }

  return async (signal) => {
    const ceph = deps.ceph();
    const offline = deps.members().filter(({ peer }) => deps.isUnreachable(peer));
    const returned = [...nextCheck.keys()].filter((host) => offline.every(({ handle }) => handle !== host));
    for (const host of returned) {
      nextCheck.delete(host);
      firstCheck.delete(host);
      evictUntil.delete(host);
      if (reports.delete(host)) deps.explain("hosts", [...reports.values()]);
    }
    if (offline.length === 0 || ceph === null) return [];
    const call = { deadlineMs: callTimeoutMs, signal, urgent: true };
    for (const host of offline) await reportFailure(host, ceph, call);
    const gateways = fileGatewaysOn(offline, deps);
    const managers = [...evictUntil].filter(([, until]) => deps.now() < until).map(([host]) => host);
    if (gateways.length + managers.length === 0 && !takeover.isActive) return [];
    // A metadata server that takes over waits for the CephFS sessions of the failed gateways, so evict those sessions.
    // The clients of an evicted gateway reclaim their locks when the gateway next starts.
    const { waiting, takingOver, unserved } = await ceph.mdsStat({
      ...call,
      urgent: managers.length > 0 || takeover.isActive,
    });
    // A replay of the journal takes minutes on hard disks, and the server waits for its clients only afterwards.
    if (waiting.length === 0 && takingOver.length > 0)
      for (const handle of managers) evictUntil.set(handle, deps.now() + reconnectMs);
    for (const { user, address, port } of waiting.length === 0 ? [] : gateways) {
      // A gateway that answers reconnects by itself. Eviction would blocklist it.
      if (address && (await answersAt(`${address}:${port}`, deps.listens))) continue;
      for (const server of waiting) await evictAll(ceph, server, user);
    }
    for (const handle of managers) await evictManager(ceph, waiting, { handle }, call);
    await takeover.check({ waiting, takingOver }, ceph, call);
    if (unserved.length > 0) deps.later(pollIntervalMs);
    return [];
  };
}

interface FileGateway {
  /** The Ceph user, without `client.`. */
  readonly user: string;
  readonly address: string | null;
  readonly port: number;
}

/** The daemons on these hosts that serve CephFS to clients, and so hold sessions that a metadata server waits for. */
function fileGatewaysOn(
  hosts: readonly PlannedMember[],
  { kinds, entries }: Pick<PlannerDeps, "kinds" | "entries">,
): FileGateway[] {
  return kinds.services
    .filter(({ cephx }) => cephx?.mountsCephFs)
    .flatMap((kind) =>
      deployedDaemons(kind, entries()).flatMap(({ handle, body, config }) => {
        const host = hosts.find((one) => one.handle === handle);
        const entity = kind.cephx?.entity(body);
        const { address = null, ports: [port] = [] } = kind.listensAt?.(config) ?? {};
        if (host === undefined || !entity || port === undefined) return [];
        return { user: entity.replace(/^client\./, ""), address: address ?? host.address, port };
      }),
    );
}
