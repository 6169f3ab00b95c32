import { readFile, statfs } from "node:fs/promises";
import { isUnanswered } from "#ceph/command/arguments.ts";
import {
  type OsdAddresses,
  type PublishedAddress,
  readOsdAddresses,
  readServerAddresses,
} from "#ceph/command/published-addresses.ts";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { answersAt } from "#ceph/daemons/listens.ts";
import { hostOf } from "#ceph/plan/moves.ts";
import { unitsRunningAsRoot } from "#ceph/runner/root-units.ts";
import type { RefusedClient } from "#control/services/daemon-kind.ts";
import { subnetContains, subnetOf } from "#mesh/membership/cidr.ts";
import { isAlive } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsAddresses, KnowsMembers } from "#node/member/member-roles.ts";
import { addressIn } from "#node/network/interface-facts.ts";
import type { NodeContext } from "#node/node-context.ts";
import { runProgram } from "#process/run-program.ts";
import type { NodeExamination } from "./contract.ts";
import { DiskTests } from "./disk-tests.ts";

const cephMs = 5_000;
const pingMs = 3_000;
/** Bytes of an IPv4 packet that carry no payload of a ping. */
const pingHead = 28;

/** What this node sees of itself and, on a member, of the others. */
export async function examineNode(daemon: NodeContext, signal: AbortSignal): Promise<NodeExamination> {
  const path = daemon.settings.stateDir;
  const { bavail, blocks, bsize } = await statfs(path);
  const { cluster } = daemon;
  const disks = daemon.disks.all.filter(({ type }) => type !== "loop").map(({ device }) => device);
  const { smart } = daemon.resident(DiskTests);
  const [seen, reports] = await Promise.all([
    cluster === null ? alone : seeOthers(cluster, daemon.heard(), signal),
    Promise.all(disks.map((device) => smart.read(device))),
  ]);
  const room = { path, freeBytes: bavail * bsize, totalBytes: blocks * bsize };
  const asRoot = daemon.settings.daemonsAsRoot ? [] : await unitsRunningAsRoot(cephPaths(path).supervisors);
  const failing = disks.filter((_, at) => reports[at]?.isFailing);
  const gateways = cluster?.deps.cephNode.daemons.all() ?? [];
  const refusals = await Promise.all(gateways.map(({ daemon }) => daemon.refusedClients?.() ?? []));
  const refused = refusals.flatMap((list) => latestRefusals(list, Date.now()));
  return { room, ...seen, failing, as_root: asRoot, refused };
}

/** The last five different refusals of the last 24 hours. */
export function latestRefusals(refusals: readonly RefusedClient[], now: number): Omit<RefusedClient, "at">[] {
  const recent = refusals.filter(({ at }) => now - at < 86_400_000).reverse();
  const distinct = new Map(recent.map(({ at: _, ...one }) => [`${one.address} ${one.protocol}`, one]));
  return [...distinct.values()].slice(0, 5);
}

type Seen = Pick<NodeExamination, "mtu" | "unreached" | "truncated" | "cluster_network" | "unheard">;
const alone: Seen = { mtu: null, unreached: [], truncated: [], unheard: [] };

async function seeOthers(
  cluster: KnowsMembers & KnowsAddresses & Pick<MemberContext, "cephView" | "deps">,
  heard: ReadonlySet<string>,
  signal: AbortSignal,
): Promise<Seen> {
  const network = cluster.publicNetwork();
  const facts = cluster.deps.interfaces();
  const own =
    network === null
      ? null
      : addressIn(
          facts.map(({ address }) => address),
          network,
        );
  const mtu = await mtuOf(facts.find(({ address }) => address === own)?.name);
  const others = [...cluster.journal.members().keys()].filter(
    (peer) => peer !== cluster.self && isAlive(cluster, peer),
  );
  const subnets = facts.flatMap(({ cidr }) => subnetOf(cidr) ?? []);
  const isNear = (address: string): boolean => subnets.some((subnet) => subnetContains(subnet, address));
  const near = others.filter((peer) => cluster.addressesOf(peer).some(isNear));
  const places = others.flatMap((peer) => cluster.publicAddress(peer) ?? []);
  const maps = await readMaps(cluster, signal);
  // A member without OSDs need not be connected to the cluster network.
  const separate = (maps?.osds ?? []).filter((osd) => hostOf(osd.cluster_addrs) !== hostOf(osd.public_addrs));
  const ownLink = facts.find(({ address }) => separate.some((osd) => hostOf(osd.cluster_addrs) === address));
  const peers =
    ownLink === undefined ? [] : separate.filter((osd) => places.includes(hostOf(osd.public_addrs)));
  const clusterMtu = await mtuOf(ownLink?.name);
  const [unreached, truncated, truncatedInCluster] = await Promise.all([
    maps === null
      ? []
      : unreachedOf([
          ...monitorsOn(cluster, places),
          ...maps.servers
            .filter(({ address }) => places.includes(hostOf(address)))
            .map(({ type, id, address }) => ({ what: `${type}.${id}`, address })),
          ...osdsOn(maps.osds, places, "public_addrs"),
          ...osdsOn(peers, places, "cluster_addrs"),
        ]),
    truncatedOf(places, mtu),
    truncatedOf([...new Set(peers.map((osd) => hostOf(osd.cluster_addrs)))], clusterMtu),
  ]);
  return {
    mtu,
    unreached,
    truncated,
    ...(ownLink && { cluster_network: { mtu: clusterMtu, truncated: truncatedInCluster } }),
    unheard: near.filter((peer) => !heard.has(peer)),
  };
}

async function mtuOf(name: string | undefined): Promise<number | null> {
  const text = name === undefined ? "" : await readFile(`/sys/class/net/${name}/mtu`, "utf8").catch(() => "");
  return /^\d+\n?$/.test(text) ? Number(text) : null;
}

type Listeners = NodeExamination["unreached"];
type SeesCeph = Pick<MemberContext, "cephView" | "deps">;

/** Null if Ceph does not answer. Monitors that have just lost their quorum must not be reported as blocked ports. */
async function readMaps(
  { deps, cephView }: SeesCeph,
  signal: AbortSignal,
): Promise<{ osds: OsdAddresses[]; servers: PublishedAddress[] } | null> {
  const { commands } = deps.cephNode;
  if (commands === null || !cephView.answers) return null;
  const call = { deadlineMs: cephMs, signal };
  try {
    const [osds, servers] = await Promise.all([
      readOsdAddresses(commands, call),
      readServerAddresses(commands, call),
    ]);
    return { osds, servers };
  } catch (error) {
    if (isUnanswered(error)) return null;
    throw error;
  }
}

/** The monitors in quorum that run on the hosts with these public addresses. */
function monitorsOn({ deps, cephView }: SeesCeph, hosts: readonly string[]): Listeners {
  return (deps.cephNode.access?.monitors ?? [])
    .filter(({ name }) => cephView.quorum.includes(name))
    .flatMap(({ name, addresses }) =>
      addresses.slice(0, 1).map(({ address }) => ({ what: `mon.${name}`, address })),
    )
    .filter(({ address }) => hosts.includes(hostOf(address)));
}

/** One running OSD of each of the hosts with these public addresses. */
function osdsOn(
  osds: readonly OsdAddresses[],
  hosts: readonly string[],
  network: "public_addrs" | "cluster_addrs",
): Listeners {
  return hosts.flatMap((host) => {
    const osd = osds.find((one) => one.up === 1 && hostOf(one.public_addrs) === host);
    return osd === undefined ? [] : [{ what: `osd.${osd.osd}`, address: osd[network] }];
  });
}

async function unreachedOf(listeners: Listeners): Promise<Listeners> {
  const reached = await Promise.all(listeners.map(({ address }) => answersAt(address)));
  return listeners.filter((_, at) => reached[at] === false);
}

async function truncatedOf(addresses: readonly string[], mtu: number | null): Promise<string[]> {
  const isTruncated = await Promise.all(addresses.map((address) => truncates(address, mtu)));
  return addresses.filter((_, at) => isTruncated[at]);
}

/** Whether packets as large as the interface sends get lost on the way although small ones arrive (IPv4 only). */
async function truncates(address: string, mtu: number | null): Promise<boolean> {
  if (mtu === null || address.includes(":")) return false;
  const ping = async (size: number): Promise<boolean> => {
    const args = ["-c", "1", "-W", "1", "-M", "do", "-s", String(size), address];
    const { exitCode } = await runProgram("ping", args, { deadlineMs: pingMs, okCodes: [0, 1, 2] });
    return exitCode === 0;
  };
  try {
    return !(await ping(mtu - pingHead)) && (await ping(0)) && !(await ping(mtu - pingHead));
  } catch {
    // Without the program nothing is known of it.
    return false;
  }
}
