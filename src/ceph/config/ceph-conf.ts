import { isIPv6 } from "node:net";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Fsid, Handle } from "#ids/ids.ts";
import type { CephPaths } from "./ceph-paths.ts";
import { checkedAddress } from "./config-text.ts";
import { monitorAddressVector } from "./monitor-address.ts";

export interface CephConfInput {
  readonly fsid: Fsid;
  /** This node's handle, which is also the name of its host bucket in CRUSH. */
  readonly handle: Handle;
  /** This node's address in the public network; null leaves the choice to Ceph. */
  readonly address: string | null;
  /** The monitors of the current map, each with an IP address or with the map's exact address vector. */
  readonly monitors: readonly { readonly name: string; readonly address: string; readonly vector?: string }[];
  /** The IP addresses of hosts that have no monitor now, but may get one. */
  readonly standby?: readonly string[];
  /** A CIDR, or a comma-separated list of them. */
  readonly publicNetwork: string;
  /** Default: the public network. */
  readonly clusterNetwork?: string;
  readonly paths: CephPaths;
  /** If true, the daemons do not use the msgr1 protocol. */
  readonly v2Only?: boolean;
  /** True while this node's monitor starts for the first time, to create the cluster or to join it. */
  readonly joining?: boolean;
  /** True if a kernel for this host's architecture can have memory pages of more than 4 KiB. */
  readonly mayHaveLargePages?: boolean;
  /** The options for the clients on this host. */
  readonly client?: Readonly<Record<string, string>>;
  /** The Ceph users of this node's services, which get a log file and an admin socket. */
  readonly clientDaemons?: readonly string[];
  /** The text of a further configuration file. Its sections follow the generated ones, and override them. */
  readonly extra?: string;
}

type Option = readonly [key: string, value: string];
type Section = readonly [name: string, options: readonly Option[]];

/** How often a joining monitor asks the others whether it has been added. */
export const joiningProbeSeconds = "0.1";

/**
 * Short reconnect delays for the `ceph` command while this node's monitor starts for the first time. By default the
 * delay doubles after each failed attempt, which can double the time until `ceph` connects to the starting monitor. The
 * short delays are not kept afterwards, because a monitor without a quorum logs every connection attempt.
 */
const eagerClient: Section = [
  "client.admin",
  [
    ["ms initial backoff", "0.02"],
    ["ms max backoff", "0.1"],
  ],
];

/**
 * Ceph's default keyring paths. They remain in the option `keyring`, because ceph.conf may be copied to a client
 * machine that does not have our directories.
 */
const defaultKeyrings = ["$cluster.$name.keyring", "$cluster.keyring", "keyring", "keyring.bin"].map(
  (name) => `/etc/ceph/${name}`,
);

/**
 * Renders a node's `ceph.conf`. The names of the network options and of the clients' options contain underscores
 * instead of spaces, because scripts for MicroCeph search for that spelling. The same input gives the same text,
 * whatever the order of the monitors.
 */
export function renderCephConf(input: CephConfInput): string {
  const { paths, handle } = input;
  const monitors = [...input.monitors].sort((a, b) => (a.name < b.name ? -1 : a.name > b.name ? 1 : 0));
  if (monitors.length === 0) throw new MicrocephError("USAGE", "a ceph.conf needs at least one monitor");
  const networks = networksIn(input.publicNetwork);
  const hasIpv6 = networks.some((network) => isIPv6(network.split("/")[0] ?? ""));
  const hasIpv4 = networks.some((network) => !isIPv6(network.split("/")[0] ?? ""));
  const publicAddr =
    input.address === null ? [] : [["public addr", checkedAddress("address", input.address)] as const];
  // With a single network, `cluster addr` is set explicitly. By default an OSD would replicate over the host's first
  // address in the network, which can be the address of a Wi-Fi interface, an IPv6 privacy address, or the virtual IP.
  const extra = input.extra?.trim() ?? "";
  const isOneNetwork =
    (input.clusterNetwork ?? input.publicNetwork) === input.publicNetwork &&
    !/^\s*cluster[ _-](?:network|addr)/m.test(extra);
  const clusterAddr = isOneNetwork ? publicAddr.map(([, address]) => ["cluster addr", address] as const) : [];
  // These paths are set in the sections of our daemons, and not in `[global]`. An operator may copy ceph.conf to a
  // client machine, and the paths must not apply there because the directories do not exist.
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
          [
            ...monitors.map(({ address, vector }) => vector ?? monitorAddressVector(address)),
            ...(input.standby ?? []).map((address) => monitorAddressVector(address, input.v2Only)),
          ].join(","),
        ],
        ["public_network", networks.join(",")],
        ["cluster_network", networksIn(input.clusterNetwork ?? input.publicNetwork).join(",")],
        ["ms bind ipv4", String(hasIpv4)],
        ["ms bind ipv6", String(hasIpv6)],
        ...(input.v2Only ? [["ms bind msgr1", "false"] as const] : []),
        ["auth allow insecure global id reclaim", "false"],
        // Ceph tracker 70390: elastic shared blobs can corrupt data. Unknown to older releases, which ignore it.
        ["bluestore elastic shared blobs", "false"],
        // `keyring` is the only option that points clients to our directories. With it, a client needs only `CEPH_CONF`
        // to find its key. Ceph skips the keyrings in this list that do not exist.
        ["keyring", [`${paths.conf}/$cluster.$name.keyring`, ...defaultKeyrings].join(",")],
      ],
    ],
    [
      "mon",
      [
        ...files("$name", ["mon cluster log file", `${paths.logs}/$cluster.$channel.log`]),
        ["mon data", `${paths.data}/mon/$cluster-$id`],
        ["keyring", `${paths.data}/mon/$cluster-$id/keyring`],
        // The module `restful` is omitted, because Ceph has dropped it. `ceph orch`, `ceph nfs` and the dashboard reach
        // microcephd through the modules `microceph` and `nfs`.
        ["mgr initial modules", "iostat microceph nfs"],
        // A joining monitor is added to the map at once, but learns of that only at its next probe, by default after
        // 2 s. If the cluster had only one monitor before, it has no quorum until that probe.
        ...(input.joining ? [["mon probe timeout", joiningProbeSeconds] as const] : []),
      ],
    ],
    [
      "mgr",
      [
        ...files("$name"),
        ["mgr data", `${paths.data}/mgr/$cluster-$id`],
        ["keyring", "$mgr_data/keyring"],
        ...publicAddr,
      ],
    ],
    [
      "mds",
      [
        ...files("$name"),
        ["mds data", `${paths.data}/mds/$cluster-$id`],
        ["keyring", "$mds_data/keyring"],
        ...publicAddr,
      ],
    ],
    [
      "osd",
      [
        ...files("$name"),
        ["osd data", `${paths.data}/osd/$cluster-$id`],
        ["keyring", "$osd_data/keyring"],
        ["crush location", `root=default host=${handle}`],
        // While an OSD's store is created, opened or closed, BlueStore closes the device up to sixteen times. Each
        // close waits for one poll interval, by default 250 ms. The shorter interval is cheap: with it, a hundred OSDs
        // use a few percent of one core.
        ["bdev aio poll ms", "25"],
        // Ceph tracker 79141: with large pages, as on a Raspberry Pi 5, an OSD aborts when it writes its log in the new
        // format. The option depends on the architecture, because the page size can change with the kernel.
        ...(input.mayHaveLargePages ? [["bluefs wal envelope mode", "false"] as const] : []),
        ...publicAddr,
        ...clusterAddr,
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

/**
 * The options on which `ceph config set` would have no effect. Either our `ceph.conf` sets the option and overrides the
 * monitors' value, or the option's value is specific to a single daemon.
 */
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

/**
 * Omits the options that the operator's configuration text (`extra`) sets in `[global]`. Otherwise our value in a
 * daemon's section would override the operator's value.
 */
function unlessGlobal(extra: string, options: readonly Option[]): Option[] {
  const global = extra.split(/^\s*\[/m).filter((section) => /^\s*global\s*\]/.test(section));
  const keys = global.flatMap((section) => section.match(/^[^=\n]+(?==)/gm) ?? []);
  const set = new Set(keys.map((key) => key.trim().replace(/[\s_-]+/g, " ")));
  return options.filter(([key]) => !set.has(key));
}

function networksIn(list: string): string[] {
  return list.split(",").map((network) => checkedAddress("network", network.trim()));
}

function entry(key: string, value: string): string {
  // With a line break or a comment character, Ceph would read something other than this value.
  if (/[\n\r;#]/.test(value)) {
    throw new MicrocephError("USAGE", `the value of ${key} cannot be written to ceph.conf`, {
      data: { key },
    });
  }
  return `${key} = ${value}\n`;
}
