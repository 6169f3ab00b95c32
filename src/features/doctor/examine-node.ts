import { readFile, statfs } from "node:fs/promises";
import { cephPaths } from "../../ceph/config/ceph-paths.ts";
import { answersAt } from "../../ceph/daemons/listens.ts";
import { hostOf } from "../../ceph/plan/moves.ts";
import { unitsRunningAsRoot } from "../../ceph/runner/root-units.ts";
import { osdPlaces } from "../../control/services/failed-hosts.ts";
import { subnetContains, subnetOf } from "../../mesh/membership/cidr.ts";
import { addressIn } from "../../node/interface-facts.ts";
import { isAlive } from "../../node/member/cluster-report.ts";
import type { MemberContext } from "../../node/member/member-context.ts";
import type { KnowsAddresses, KnowsMembers } from "../../node/member/member-roles.ts";
import type { NodeContext } from "../../node/node-context.ts";
import { runProgram } from "../../process/run-program.ts";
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
  return { room, ...seen, failing: disks.filter((_, at) => reports[at]?.isFailing), as_root: asRoot };
}

type Seen = Pick<NodeExamination, "mtu" | "unreached" | "truncated" | "unheard">;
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
  const [unreached, truncated] = await Promise.all([
    unreachedDaemons(cluster, places, signal),
    Promise.all(places.map(async (address) => ((await truncates(address, mtu)) ? [address] : []))),
  ]);
  return { mtu, unreached, truncated: truncated.flat(), unheard: near.filter((peer) => !heard.has(peer)) };
}

async function mtuOf(name: string | undefined): Promise<number | null> {
  const text = name === undefined ? "" : await readFile(`/sys/class/net/${name}/mtu`, "utf8").catch(() => "");
  return /^\d+\n?$/.test(text) ? Number(text) : null;
}

/** Monitors in quorum, and an OSD of each host, that run on these addresses and take no connection from here. */
async function unreachedDaemons(
  { deps, cephView }: Pick<MemberContext, "cephView" | "deps">,
  hosts: readonly string[],
  signal: AbortSignal,
): Promise<NodeExamination["unreached"]> {
  const { access, commands } = deps.cephNode;
  if (access === null || commands === null || !cephView.answers) return [];
  const monitors = access.monitors
    .filter(({ name }) => cephView.quorum.includes(name))
    .flatMap(({ name, addresses }) =>
      addresses.slice(0, 1).map(({ address }) => ({ what: `mon.${name}`, address })),
    );
  const said = await commands.run(["osd", "dump"], { deadlineMs: cephMs, signal }).catch(() => null);
  // Monitors that have just lost their quorum are no matter of ports.
  if (said === null) return [];
  const dump = osdPlaces.parse(said);
  const osds = hosts.flatMap((host) => {
    const osd = dump.osds.find((one) => one.up === 1 && hostOf(one.public_addrs) === host);
    return osd === undefined ? [] : [{ what: `osd.${osd.osd}`, address: osd.public_addrs }];
  });
  const tried = [...monitors.filter(({ address }) => hosts.includes(hostOf(address))), ...osds];
  const reached = await Promise.all(tried.map(({ address }) => answersAt(address)));
  return tried.filter((_, at) => reached[at] === false);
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
