import { z } from "zod";
import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import { answersAt, greets, type Listens } from "../../ceph/daemons/listens.ts";
import { hostOf } from "../../ceph/plan/moves.ts";
import type { CountedDaemon } from "../../ceph/plan/service-daemons.ts";
import type { Handle } from "../../ids/ids.ts";
import type { Planner } from "../engine/controller.ts";
import type { PlannedMember, PlannerDeps } from "../engine/planner-deps.ts";
import { evict } from "./cephfs-sessions.ts";
import { failOver } from "./fail-over.ts";
import { evictManager, reconnectMs } from "./manager-mounts.ts";
import { deployedDaemons } from "./placed-daemons.ts";

const callMs = 10_000;
const lookMs = 1_000;
/** Milliseconds between two looks at one host that stays away: each starts processes, and it may be away for days. */
const pauseMs = 300_000;

const addresses = z
  .object({ addrvec: z.array(z.object({ addr: z.string().max(64) })).max(8) })
  .transform(({ addrvec }) => addrvec[0]?.addr ?? "");
const name = z.string().max(256);
const osdPlace = z.object({ osd: z.int(), up: z.int(), public_addrs: addresses });
type OsdPlace = z.infer<typeof osdPlace>;
/** Where OSDs are, by `osd dump`. */
export const osdPlaces = z.object({ osds: z.array(osdPlace).max(100_000) });
const mdsSchema = z.object({ name, addrs: addresses });
const serversSchema = z.object({
  fsmap: z.object({
    filesystems: z.array(z.object({ mdsmap: z.object({ info: z.record(z.string(), mdsSchema) }) })).max(1024),
  }),
});
const managerSchema = z.object({ active_name: name, active_addrs: addresses });

export interface FailedHostsDeps
  extends Pick<
    PlannerDeps,
    "ceph" | "kinds" | "entries" | "members" | "isAway" | "later" | "explain" | "now"
  > {
  /** Whether a daemon answers there; default by trying. */
  readonly listens?: Listens;
}

/**
 * Tells Ceph what the mesh knows after some seconds: a host has failed. Ceph itself waits for twenty seconds, and writes
 * stand still as long; a metadata server that takes over waits five minutes for an NFS gateway that died with the former
 * one. What answers lives, on a host whose daemon alone has ended, and is left to Ceph.
 */
export function failedHostsPlanner(deps: FailedHostsDeps): Planner {
  /** When a host is looked at again. */
  const next = new Map<Handle, number>();
  /** What Ceph was told, until the host is back. */
  const told = new Map<Handle, string>();
  /** Until when a metadata server may wait for the mounts of a host's lost manager. */
  const awaited = new Map<Handle, number>();

  /** Whether there are such daemons, and none of them answers. */
  async function isGone(addresses: readonly string[]): Promise<boolean> {
    return (
      addresses.length > 0 &&
      !(await Promise.all(addresses.map((one) => answersAt(one, deps.listens ?? greets)))).includes(true)
    );
  }

  /** OSDs that Ceph counts on still. Where one lives, the host does, and all of them are left to Ceph. */
  async function lostOsds(host: PlannedMember, ceph: CephCommands, call: CallOptions): Promise<OsdPlace[]> {
    const { osds } = osdPlaces.parse(await ceph.run(["osd", "dump"], call));
    const isOn = (address: string): boolean => host.addresses.includes(hostOf(address));
    const up = osds.filter((osd) => osd.up === 1 && isOn(osd.public_addrs));
    return (await isGone(up.map((osd) => osd.public_addrs))) ? up : [];
  }

  /** What others can take over. */
  async function lostServers(
    { handle }: PlannedMember,
    ceph: CephCommands,
    call: CallOptions,
  ): Promise<CountedDaemon[]> {
    const { fsmap } = serversSchema.parse(await ceph.run(["mds", "stat"], call));
    const servers = fsmap.filesystems.flatMap(({ mdsmap }) => Object.values(mdsmap.info));
    const mgr = managerSchema.parse(await ceph.run(["mgr", "dump"], call));
    const places = {
      mds: servers.flatMap((server) => (server.name === handle ? [server.addrs] : [])),
      mgr: mgr.active_name === handle ? [mgr.active_addrs] : [],
    };
    const [noMds, noMgr] = await Promise.all([isGone(places.mds), isGone(places.mgr)]);
    return [...(noMds ? (["mds"] as const) : []), ...(noMgr ? (["mgr"] as const) : [])];
  }

  async function tell(host: PlannedMember, ceph: CephCommands, call: CallOptions): Promise<void> {
    const { handle } = host;
    if (deps.now() < (next.get(handle) ?? 0)) return;
    // Looked for meanwhile, and told after the OSDs, which all writes wait for.
    const looking = lostServers(host, ceph, call);
    looking.catch(() => undefined);
    const osds = await lostOsds(host, ceph, call);
    // One that lives ends at the sixth time in ten minutes (osd_max_markdown_count); its supervisor starts it again.
    if (osds.length > 0) await ceph.run(["osd", "down", ...osds.map(({ osd }) => String(osd))], call);
    const servers = await looking;
    // Ceph shuts out only those mounts that the manager had reported.
    if (servers.includes("mgr")) awaited.set(handle, deps.now() + reconnectMs);
    for (const type of servers) await failOver(ceph, type, handle, call);
    const lost = [...osds.map(({ osd }) => `osd.${osd}`), ...servers.map((type) => `${type}.${handle}`)];
    next.set(handle, deps.now() + pauseMs);
    if (lost.length === 0) return;
    told.set(handle, `${handle} has failed, so its daemons were marked as down in Ceph: ${lost.join(", ")}`);
    deps.explain("hosts", [...told.values()]);
  }

  return async (signal) => {
    const ceph = deps.ceph();
    const away = deps.members().filter(({ peer }) => deps.isAway(peer));
    const back = [...next.keys()].filter((host) => away.every(({ handle }) => handle !== host));
    for (const host of back) {
      next.delete(host);
      awaited.delete(host);
      if (told.delete(host)) deps.explain("hosts", [...told.values()]);
    }
    if (away.length === 0 || ceph === null) return [];
    const call = { deadlineMs: callMs, signal, urgent: true };
    for (const host of away) await tell(host, ceph, call);
    const gateways = fileGatewaysOn(away, deps);
    const managers = [...awaited].filter(([, until]) => deps.now() < until).map(([host]) => host);
    if (gateways.length + managers.length === 0) return [];
    // Who had locked something there claims it from the gateway's next run.
    const { waiting, unserved } = await ceph.mdsStat({ ...call, urgent: managers.length > 0 });
    for (const { user, address, port } of waiting.length === 0 ? [] : gateways) {
      // A gateway that answers reconnects by itself. Eviction would blocklist it.
      if (address && (await answersAt(`${address}:${port}`, deps.listens))) continue;
      for (const server of waiting) await evict(ceph, server, user, () => true);
    }
    for (const handle of managers) await evictManager(ceph, waiting, { handle }, call);
    if (unserved.length > 0) deps.later(lookMs);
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
