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
    ...clocks(nodes),
    ...nodes.flatMap(({ name, seen }) =>
      seen.unreached.map(
        ({ what, address }): Finding => ({
          ...{ code: "PORT_BLOCKED", severity: "error" },
          text: `${name} does not reach ${what} at ${address}, although it runs`,
          remedy: "let TCP 3300, 6789 and 6800 to 7568 through between the members' firewalls",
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
    text: `${name} does not hear ${others.slice(0, 3).join(", ")}${more} by multicast: new nodes may not find the cluster`,
    remedy: "let UDP 5353 through, or tell new nodes where to look: microceph mesh add ADDRESS",
  };
}

function failingDisks({ name, seen: { failing = [] } }: Examined): Finding[] {
  return failing.map((device) => ({
    ...{ code: "DISK_FAILING", severity: "error" },
    text: `the disk ${device} of ${name} says by SMART that it fails`,
    remedy: "replace it now; where it holds an OSD: microceph disk replace OSD PATH",
  }));
}

function littleRoom({ name, seen: { room } }: Examined): Finding[] {
  const { path, freeBytes, totalBytes } = room;
  if (freeBytes >= leastBytes && freeBytes >= totalBytes * leastShare) return [];
  const free = `${(freeBytes / 2 ** 30).toFixed(1)} GiB`;
  return [
    {
      ...{ code: "LITTLE_ROOM", severity: "error" },
      text: `${name} has ${free} left below ${path}, where its monitor and its vote write; both stop without room`,
      remedy: `make room on that file system of ${name}`,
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
        text: `the clock of ${name} is ${by} ${aheadMs > 0 ? "ahead of" : "behind"} that of the node you ask`,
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
    text: `interfaces in Ceph's public network send packets of different sizes: ${known.map(({ name, mtu }) => `${name} ${mtu}`).join(", ")}`,
    remedy: "give all of them the same MTU, in the network's configuration of each host",
  };
  const cut = nodes.flatMap(({ name, seen }) =>
    seen.truncated.map(
      (address): Finding => ({
        ...{ code: "PACKETS_LOST", severity: "error" },
        text: `packets of ${seen.mtu} bytes from ${name} to ${address} get lost, small ones do not: OSDs will hang`,
        remedy: `lower the MTU of ${name}, or raise that of the switches`,
      }),
    ),
  );
  return [...(isMixed ? [mixed] : []), ...cut];
}
