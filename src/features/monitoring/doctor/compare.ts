import { type Condition, defineCondition } from "#health/condition.ts";
import { recommend, run, say, thisNode, withCommand } from "#health/text.ts";
import { shortList } from "#ids/counted.ts";
import type { NodeExamination } from "./contract.ts";

/** What a node said, and what its clock was ahead of ours by; `slackMs`: how far that may be off. */
export interface Examined {
  readonly name: string;
  readonly aheadMs: number;
  readonly slackMs: number;
  readonly seen: NodeExamination;
}

/** Ceph's monitors complain of more (mon_clock_drift_allowed). */
const driftMs = 50;
const leastBytes = 2 * 2 ** 30;
const leastShare = 0.05;

const portBlocked = defineCondition<{ name: string; what: string; address: string }>({
  code: "PORT_BLOCKED",
  severity: "error",
  problem: ({ name, what, address }) =>
    say`${name} cannot connect to ${what} at ${address}, although that {daemon|service} is running`,
  advice: say`check the cables and switches between the two {hosts|nodes}, and allow TCP ports 3300, 6789 and 6800 to 7568 in the {members|nodes}' firewalls`,
});

const multicastLost = defineCondition<{ name: string; others: readonly string[] }>({
  code: "MULTICAST_LOST",
  severity: "warning",
  problem: ({ name, others }) =>
    say`${name} receives no multicast from ${shortList(others, 3)}, so new nodes might not discover the cluster`,
  advice: say`allow UDP port 5353, or give new nodes a member's address${recommend("addPeer")}`,
});

const diskFailing = defineCondition<{ name: string; device: string }>({
  code: "DISK_FAILING",
  severity: "error",
  problem: ({ name, device }) => say`SMART reports that disk ${device} on ${name} is failing`,
  advice: say`replace the disk now; if {it holds an OSD|the cluster uses it}, ${run("replaceSomeDisk")}`,
});

const runAsRoot = defineCondition<{ name: string; reason: string | null; units: readonly string[] }>({
  code: "DAEMONS_RUN_AS_ROOT",
  severity: "info",
  problem: ({ name, reason, units }) =>
    say`these {daemons|services} on ${name} run as root, because ${reason ?? "they have not been restarted since the upgrade"}: ${units.join(", ")}`,
  advice: ({ reason }) =>
    say`${reason === null ? "" : say`correct the cause, and then `}restart these {daemons|services} when it suits you,${withCommand("ceph", { calls: ["orch restart SERVICE"] })} or at the next reboot`,
});

const refused = defineCondition<{ name: string; address: string; protocol: string; alternative: string }>({
  code: "CLIENT_PROTOCOL_REFUSED",
  severity: "info",
  problem: ({ name, address, protocol }) =>
    say`${name} has refused the device at ${address} in the last 24 hours, because the device used ${protocol}`,
  advice: ({ alternative }) =>
    say`if that device still cannot open its share, set it to use ${alternative}, or update its firmware`,
});

const littleSpace = defineCondition<{ name: string; path: string; freeBytes: number }>({
  code: "LITTLE_ROOM",
  severity: "error",
  problem: ({ name, path, freeBytes }) =>
    say`${name} has only ${(freeBytes / 2 ** 30).toFixed(1)} GiB free in ${path}; the monitor and etcd store their data there, and both stop when that file system is full`,
  advice: ({ name }) => say`free up space in that file system on ${name}`,
});

const clocksDiffer = defineCondition<{ name: string; by: string; isAhead: boolean }>({
  code: "CLOCKS_DIFFER",
  severity: "warning",
  problem: ({ name, by, isAhead }) =>
    say`the clock of ${name} is ${by} ${isAhead ? "ahead of" : "behind"} the clock of ${thisNode}`,
  advice: say`synchronise the clock with chrony on every {host|node}${recommend("synchroniseClock")}`,
});

const mtuDiffers = defineCondition<readonly { name: string; mtu: number }[]>({
  code: "MTU_DIFFERS",
  severity: "warning",
  problem: (nodes) =>
    say`the interfaces in {Ceph's public|the storage} network have different MTUs: ${nodes.map(({ name, mtu }) => `${name} ${mtu}`).join(", ")}`,
  advice: say`set the same MTU in the network configuration of every {host|node}`,
});

const packetsLost = defineCondition<{ name: string; mtu: number | null; address: string }>({
  code: "PACKETS_LOST",
  severity: "error",
  problem: ({ name, mtu, address }) =>
    say`packets of ${`${mtu}`} bytes from ${name} to ${address} are dropped while small packets arrive, so {OSDs|disks} will hang`,
  advice: ({ name }) => say`lower the MTU of ${name}, or raise the MTU of the switches`,
});

/** What follows from what the nodes have seen of themselves and of each other. `nameOf`: a member by its PeerId. */
export function compareNodes(nodes: readonly Examined[], nameOf: (peer: string) => string): Condition[] {
  return [
    ...nodes.flatMap(littleRoom),
    ...nodes.flatMap(failingDisks),
    ...nodes.flatMap(rootDaemons),
    ...nodes.flatMap(({ name, seen }) => (seen.refused ?? []).map((one) => refused.raise({ name, ...one }))),
    ...clocks(nodes),
    ...nodes.flatMap(({ name, seen }) =>
      seen.unreached.map((listener) => portBlocked.raise({ name, ...listener })),
    ),
    ...mtus(nodes),
    ...nodes.flatMap(({ name, seen }) =>
      seen.unheard.length === 0 ? [] : [multicastLost.raise({ name, others: seen.unheard.map(nameOf) })],
    ),
  ];
}

function failingDisks({ name, seen: { failing = [] } }: Examined): Condition[] {
  return failing.map((device) => diskFailing.raise({ name, device }));
}

function rootDaemons({ name, seen: { as_root = [] } }: Examined): Condition[] {
  return [...Map.groupBy(as_root, ({ reason }) => reason)].map(([reason, units]) =>
    runAsRoot.raise({ name, reason, units: units.map(({ unit }) => unit) }),
  );
}

function littleRoom({ name, seen: { room } }: Examined): Condition[] {
  const { path, freeBytes, totalBytes } = room;
  if (freeBytes >= leastBytes && freeBytes >= totalBytes * leastShare) return [];
  return [littleSpace.raise({ name, path, freeBytes })];
}

function clocks(nodes: readonly Examined[]): Condition[] {
  return nodes.flatMap(({ name, aheadMs, slackMs }): Condition[] => {
    const off = Math.abs(aheadMs) - slackMs;
    if (off <= driftMs) return [];
    const by = off < 1000 ? `${Math.round(off)} ms` : `${(off / 1000).toFixed(1)} s`;
    return [clocksDiffer.raise({ name, by, isAhead: aheadMs > 0 })];
  });
}

function mtus(nodes: readonly Examined[]): Condition[] {
  const known = nodes.flatMap(({ name, seen }) => (seen.mtu === null ? [] : [{ name, mtu: seen.mtu }]));
  const isMixed = new Set(known.map(({ mtu }) => mtu)).size > 1;
  const networks = nodes.flatMap(({ name, seen }) =>
    [seen, seen.cluster_network].flatMap((network) => (network ? { name, ...network } : [])),
  );
  const cut = networks.flatMap(({ name, mtu, truncated }) =>
    truncated.map((address) => packetsLost.raise({ name, mtu, address })),
  );
  return [...(isMixed ? [mtuDiffers.raise(known)] : []), ...cut];
}
