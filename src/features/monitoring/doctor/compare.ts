import type { Finding, NodeExamination } from "./contract.ts";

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

/** What follows from what the nodes have seen of themselves and of each other. `nameOf`: a member by its PeerId. */
export function compareNodes(nodes: readonly Examined[], nameOf: (peer: string) => string): Finding[] {
  return [
    ...nodes.flatMap(littleRoom),
    ...nodes.flatMap(failingDisks),
    ...nodes.flatMap(rootDaemons),
    ...clocks(nodes),
    ...nodes.flatMap(({ name, seen }) =>
      seen.unreached.map(
        ({ what, address }): Finding => ({
          ...{ code: "PORT_BLOCKED", severity: "error" },
          text: `${name} cannot connect to ${what} at ${address}, although that daemon is running`,
          remedy:
            "check the cables and switches between the two hosts, and allow TCP ports 3300, 6789 and 6800 to 7568 in the members' firewalls",
        }),
      ),
    ),
    ...mtus(nodes),
    ...nodes.flatMap(({ name, seen }) =>
      seen.unheard.length === 0 ? [] : [deaf(name, seen.unheard.map(nameOf))],
    ),
  ];
}

function deaf(name: string, others: readonly string[]): Finding {
  const more = others.length > 3 ? ` and ${others.length - 3} more` : "";
  return {
    ...{ code: "MULTICAST_LOST", severity: "warning" },
    text: `${name} receives no multicast from ${others.slice(0, 3).join(", ")}${more}, so new nodes might not discover the cluster`,
    remedy: "allow UDP port 5353, or give new nodes a member's address: microceph mesh add ADDRESS",
  };
}

function failingDisks({ name, seen: { failing = [] } }: Examined): Finding[] {
  return failing.map((device) => ({
    ...{ code: "DISK_FAILING", severity: "error" },
    text: `SMART reports that disk ${device} on ${name} is failing`,
    remedy: "replace the disk now; if it holds an OSD, run: microceph disk replace OSD PATH",
  }));
}

function rootDaemons({ name, seen: { as_root = [] } }: Examined): Finding[] {
  return [...Map.groupBy(as_root, ({ reason }) => reason)].map(([reason, units]) => ({
    code: "DAEMONS_RUN_AS_ROOT",
    severity: "info",
    text: `these daemons on ${name} run as root, because ${reason ?? "they have not been restarted since the upgrade"}: ${units.map(({ unit }) => unit).join(", ")}`,
    remedy: `${reason === null ? "" : "correct the cause, and then "}restart these daemons when it suits you, with \`ceph orch restart SERVICE\` or at the next reboot`,
  }));
}

function littleRoom({ name, seen: { room } }: Examined): Finding[] {
  const { path, freeBytes, totalBytes } = room;
  if (freeBytes >= leastBytes && freeBytes >= totalBytes * leastShare) return [];
  const free = `${(freeBytes / 2 ** 30).toFixed(1)} GiB`;
  return [
    {
      ...{ code: "LITTLE_ROOM", severity: "error" },
      text: `${name} has only ${free} free in ${path}; the monitor and etcd store their data there, and both stop when that file system is full`,
      remedy: `free up space in that file system on ${name}`,
    },
  ];
}

function clocks(nodes: readonly Examined[]): Finding[] {
  return nodes.flatMap(({ name, aheadMs, slackMs }): Finding[] => {
    const off = Math.abs(aheadMs) - slackMs;
    if (off <= driftMs) return [];
    const by = off < 1000 ? `${Math.round(off)} ms` : `${(off / 1000).toFixed(1)} s`;
    return [
      {
        ...{ code: "CLOCKS_DIFFER", severity: "warning" },
        text: `the clock of ${name} is ${by} ${aheadMs > 0 ? "ahead of" : "behind"} the clock of this node`,
        remedy: "run chrony or systemd-timesyncd on every host",
      },
    ];
  });
}

function mtus(nodes: readonly Examined[]): Finding[] {
  const known = nodes.flatMap(({ name, seen }) => (seen.mtu === null ? [] : [{ name, mtu: seen.mtu }]));
  const isMixed = new Set(known.map(({ mtu }) => mtu)).size > 1;
  const mixed: Finding = {
    ...{ code: "MTU_DIFFERS", severity: "warning" },
    text: `the interfaces in Ceph's public network have different MTUs: ${known.map(({ name, mtu }) => `${name} ${mtu}`).join(", ")}`,
    remedy: "set the same MTU in the network configuration of every host",
  };
  const networks = nodes.flatMap(({ name, seen }) =>
    [seen, seen.cluster_network].flatMap((network) => (network ? { name, ...network } : [])),
  );
  const cut = networks.flatMap(({ name, mtu, truncated }) =>
    truncated.map(
      (address): Finding => ({
        code: "PACKETS_LOST",
        severity: "error",
        text: `packets of ${mtu} bytes from ${name} to ${address} are dropped while small packets arrive, so OSDs will hang`,
        remedy: `lower the MTU of ${name}, or raise the MTU of the switches`,
      }),
    ),
  );
  return [...(isMixed ? [mixed] : []), ...cut];
}
