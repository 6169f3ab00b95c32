import { isIPv6 } from "node:net";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { Fsid, Handle } from "../../ids/ids.ts";
import type { CephPaths } from "./ceph-paths.ts";
import { written } from "./config-text.ts";
import { monitorAddressVector } from "./monitor-address.ts";

export interface CephConfInput {
  readonly fsid: Fsid;
  /** This node's handle: its host bucket in CRUSH. */
  readonly handle: Handle;
  /** This node's address in the public network; null leaves the choice to Ceph. */
  readonly address: string | null;
  /** From the live monmap: each with an IP address, or with the exact vector that the map has. */
  readonly monitors: readonly { readonly name: string; readonly address: string; readonly vector?: string }[];
  /** CIDR, or a comma list of them. */
  readonly publicNetwork: string;
  /** Default: the public network. */
  readonly clusterNetwork?: string;
  readonly paths: CephPaths;
  /** Daemons do not speak the first messenger protocol. */
  readonly v2Only?: boolean;
  /** This node's monitor is starting for the first time: to found the cluster, or to join the others. */
  readonly joining?: boolean;
  /** What clients on this host are told, by option. */
  readonly client?: Readonly<Record<string, string>>;
  /** The Ceph users of this node's services, which get a log file and an admin socket. */
  readonly clientDaemons?: readonly string[];
  /** Text of a further configuration file, whose sections follow ours and win over them. */
  readonly extra?: string;
}

type Option = readonly [key: string, value: string];
type Section = readonly [name: string, options: readonly Option[]];

/** How often a monitor that joins asks the others whether it was let in. */
export const joiningProbeSeconds = "0.1";

/**
 * By default each pause is twice the last one, so our `ceph` would miss the first monitor for as long again as that took
 * to start. Not for good: a monitor without quorum logs each try.
 */
const eagerClient: Section = [
  "client.admin",
  [
    ["ms initial backoff", "0.02"],
    ["ms max backoff", "0.1"],
  ],
];

/** Where Ceph looks by itself: a client may have a copy of this file without our folders. */
const defaultKeyrings = ["$cluster.$name.keyring", "$cluster.keyring", "keyring", "keyring.bin"].map(
  (name) => `/etc/ceph/${name}`,
);

/**
 * `ceph.conf` of one node. Networks and options of clients are written with underscores, as MicroCeph does: scripts look
 * for them. Pure: the same input gives the same text, whatever the order of the monitors.
 */
export function renderCephConf(input: CephConfInput): string {
  const { paths, handle } = input;
  const monitors = [...input.monitors].sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
  if (monitors.length === 0) throw new MicrocephError("USAGE", "a ceph.conf needs at least one monitor");
  const networks = networksIn(input.publicNetwork);
  const sixth = networks.some((network) => isIPv6(network.split("/")[0] ?? ""));
  const fourth = networks.some((network) => !isIPv6(network.split("/")[0] ?? ""));
  const own = input.address === null ? [] : [["public addr", written("address", input.address)] as const];
  // By default an OSD replicates over the first address in the network. That can be the address of a Wi-Fi interface,
  // an IPv6 privacy address, or the virtual IP.
  const extra = input.extra?.trim() ?? "";
  const isOneNetwork =
    (input.clusterNetwork ?? input.publicNetwork) === input.publicNetwork &&
    !/^\s*cluster[ _-](?:network|addr)/m.test(extra);
  const back = isOneNetwork ? own.map(([, address]) => ["cluster addr", address] as const) : [];
  // Only for our daemons: a client may have this file without these folders.
  const files = (socket: string, ...more: readonly Option[]): Option[] =>
    unlessGlobal(extra, [
      ["run dir", paths.run],
      ["pid file", `${paths.run}/$name.pid`],
      ["admin socket", `${paths.run}/$cluster-${socket}.asok`],
      ["log file", `${paths.logs}/$cluster-$name.log`],
      ["crash dir", paths.crash],
      ...more,
    ]);
  const sections: readonly Section[] = [
    [
      "global",
      [
        ["fsid", input.fsid],
        [
          "mon host",
          monitors.map(({ address, vector }) => vector ?? monitorAddressVector(address)).join(","),
        ],
        ["public_network", networks.join(",")],
        ["cluster_network", networksIn(input.clusterNetwork ?? input.publicNetwork).join(",")],
        ["ms bind ipv4", String(fourth)],
        ["ms bind ipv6", String(sixth)],
        ...(input.v2Only ? [["ms bind msgr1", "false"] as const] : []),
        ["auth allow insecure global id reclaim", "false"],
        // Ceph tracker 70390: elastic shared blobs can corrupt data. Unknown to older releases, which ignore it.
        ["bluestore elastic shared blobs", "false"],
        // The one path of ours that clients read: with it `CEPH_CONF` alone is enough. They skip what is not there.
        ["keyring", [`${paths.conf}/$cluster.$name.keyring`, ...defaultKeyrings].join(",")],
      ],
    ],
    [
      "mon",
      [
        ...files("$name", ["mon cluster log file", `${paths.logs}/$cluster.$channel.log`]),
        ["mon data", `${paths.data}/mon/$cluster-$id`],
        ["keyring", `${paths.data}/mon/$cluster-$id/keyring`],
        // Not restful, which Ceph has given up. By the last two `ceph orch`, `ceph nfs` and the dashboard ask microcephd.
        ["mgr initial modules", "iostat microceph nfs"],
        // A monitor that joins is let in at once, and learns of it only when it asks again: after 2 s by default, in
        // which a second monitor costs the first its quorum.
        ...(input.joining ? [["mon probe timeout", joiningProbeSeconds] as const] : []),
      ],
    ],
    [
      "mgr",
      [
        ...files("$name"),
        ["mgr data", `${paths.data}/mgr/$cluster-$id`],
        ["keyring", "$mgr_data/keyring"],
        ...own,
      ],
    ],
    [
      "mds",
      [
        ...files("$name"),
        ["mds data", `${paths.data}/mds/$cluster-$id`],
        ["keyring", "$mds_data/keyring"],
        ...own,
      ],
    ],
    [
      "osd",
      [
        ...files("$name"),
        ["osd data", `${paths.data}/osd/$cluster-$id`],
        ["keyring", "$osd_data/keyring"],
        ["crush location", `root=default host=${handle}`],
        // A store that is made, started or stopped closes its device up to sixteen times, and waits for a look at it
        // each time: 250 ms by default. A hundred OSDs that look more often take a few percent of one core.
        ["bdev aio poll ms", "25"],
        ...own,
        ...back,
      ],
    ],
    ...(input.clientDaemons ?? []).map((entity): Section => [entity, files("$name.$pid")]),
    ...(input.joining ? [eagerClient] : []),
    ["client", Object.entries(input.client ?? {})],
  ];
  const text = sections.map(
    ([name, entries]) => `[${name}]\n${entries.map(([key, value]) => entry(key, value)).join("")}`,
  );
  const head = "# Written by microcephd from the live monitor map; changes here are overwritten.\n";
  return `${head}${text.join("\n")}${extra === "" ? "" : `\n# From the extra configuration file:\n${extra}\n`}`;
}

/** Options that every `ceph.conf` says, or that belong to one daemon: set elsewhere they would say nothing. */
export const optionsOfCephConf: ReadonlySet<string> = new Set([
  ...[
    "fsid",
    "mon_host",
    "mon_initial_members",
    "public_network",
    "cluster_network",
    "public_addr",
    "cluster_addr",
  ],
  ...[
    "ms_bind_ipv4",
    "ms_bind_ipv6",
    "ms_bind_msgr1",
    "auth_allow_insecure_global_id_reclaim",
    "bluestore_elastic_shared_blobs",
    "bdev_aio_poll_ms",
    "mon_probe_timeout",
  ],
  ...[
    "run_dir",
    "pid_file",
    "admin_socket",
    "log_file",
    "mon_cluster_log_file",
    "crash_dir",
    "keyring",
    "key",
    "keyfile",
  ],
  ...[
    "mgr_initial_modules",
    "mon_data",
    "mgr_data",
    "mds_data",
    "osd_data",
    "rgw_data",
    "crush_location",
    "rgw_frontends",
  ],
]);

/** Without what the extra file sets in `[global]`: in a daemon's section ours would win. */
function unlessGlobal(extra: string, options: readonly Option[]): Option[] {
  const global = extra.split(/^\s*\[/m).filter((section) => /^\s*global\s*\]/.test(section));
  const keys = global.flatMap((section) => section.match(/^[^=\n]+(?==)/gm) ?? []);
  const set = new Set(keys.map((key) => key.trim().replace(/[\s_-]+/g, " ")));
  return options.filter(([key]) => !set.has(key));
}

function networksIn(list: string): string[] {
  return list.split(",").map((network) => written("network", network.trim()));
}

function entry(key: string, value: string): string {
  // A value that could open a second line or a comment would say something else to Ceph than to us.
  if (/[\n\r;#]/.test(value)) {
    throw new MicrocephError("USAGE", `not a value for ceph.conf: ${key}`, { data: { key } });
  }
  return `${key} = ${value}\n`;
}
