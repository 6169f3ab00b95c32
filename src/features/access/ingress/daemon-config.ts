import { hash } from "node:crypto";
import { isIPv6 } from "node:net";
import { z } from "zod";
import { checkedAddress, configText } from "#ceph/config/config-text.ts";
import { haproxyText } from "#ceph/daemons/haproxy.ts";
import type { HttpModule } from "#ceph/plan/http-modules.ts";
import { relayRequest, relayServer, type Scheme } from "#features/access/s3/relay-config.ts";
import { defaultTlsPort } from "#features/access/s3/spec.ts";
import { hostPort } from "#ids/host-port.ts";
import type { Handle } from "#ids/ids.ts";
import type { IngressConfig } from "./spec.ts";

/** An address of this node at which haproxy also listens while clients cannot use the virtual IP. */
export interface StandIn {
  readonly address: string;
  /** The ports of the virtual IP on which no other program listens at that address. */
  readonly ports: readonly number[];
}

export interface Backend {
  readonly handle: Handle;
  readonly address: string;
  /** Set if the backend is an S3 gateway that listens at another address than its relay. */
  readonly bind?: string;
  readonly port: number | null;
  readonly tlsPort: number | null;
  /**
   * The manager module, if the backend is not a gateway. The ingress listens on the module's port plus one. The key
   * `panel` is a stored name.
   */
  readonly panel?: HttpModule | undefined;
  /** Set if the backend is an NFS gateway. The rank identifies the gateway to its clients. */
  readonly rank?: number | undefined;
  /** Set if the backend is an S3 gateway that is reached through its relay. */
  readonly isRelayed?: true;
}

/** The name of a network interface. Linux allows more characters, but keepalived could read those as syntax. */
export const interfaceName = z.string().regex(/^[A-Za-z0-9._@:-]{1,32}$/);

/** The backends behind the virtual IP, and the digest of the certificate with which haproxy terminates TLS. */
export interface Front {
  readonly backends: readonly Backend[];
  readonly certificate: string | null;
  /** True if the virtual IP serves S3, even while no S3 gateway is deployed. */
  readonly s3: boolean;
  /** The NFS ranks over which clients are distributed, including ranks that have no gateway at the moment. */
  readonly ranks: readonly number[];
  /** The secret with which this node authenticates to the relays of the S3 gateways. */
  readonly relayToken?: string;
  readonly standIn?: StandIn | undefined;
}

export interface IngressPaths {
  readonly socket: string;
  readonly pid: string;
  readonly check: string;
  /** A file that holds a `PriorityChange`. */
  readonly precedence: string;
}

/**
 * Renders haproxy's configuration. haproxy checks the S3 gateways once a second, and retries a request on another
 * gateway if the connection is refused.
 * @param certificate the path of a certificate with its key. If it is null, haproxy passes TLS through to the gateways.
 * @param dropsRoot whether the workers run as the user nobody
 */
export function haproxyConfig(
  { vip, port, tlsPort = defaultTlsPort, nfsPort }: IngressConfig,
  { backends, s3, ranks, relayToken = "", standIn }: Omit<Front, "certificate">,
  { socket, certificate }: Pick<IngressPaths, "socket"> & { readonly certificate: string | null },
  dropsRoot: boolean,
): string {
  const usesRelays = backends.some(({ isRelayed }) => isRelayed);
  const request = (scheme: Scheme): string[] =>
    usesRelays ? [`  unique-id-format ${relayRequest(relayToken, scheme)}`] : [];
  // A connection to a relay names one client. In haproxy's shared pool, the connections of former clients would crowd it
  // out, and each request would then need a new TLS handshake.
  const reuse = usesRelays ? ["  http-reuse never"] : [];
  const servers = (portField: "port" | "tlsPort", panel?: HttpModule): string[] =>
    backends
      .filter((one) => one.panel === panel && one.rank === undefined)
      .sort((a, b) => (a.handle < b.handle ? -1 : 1))
      .flatMap((one) => {
        const backendPort = one[portField];
        if (backendPort === null) return [];
        if (one.isRelayed) return [relayServer(one, backendPort, portField === "port" ? "http" : "https")];
        // A gateway without a relay does not see the client's address, so it serves only while no other gateway does.
        const role = usesRelays && panel === undefined ? " backup" : "";
        return [`  server ${one.handle} ${endpoint(one.bind ?? one.address, backendPort)} check${role}`];
      });
  const listeners = (at: number): string =>
    [vip, ...(standIn?.ports.includes(at) ? [standIn.address] : [])].map((one) => endpoint(one, at)).join();
  const plain = servers("port");
  const encrypted = servers("tlsPort");
  const healthCheck = [
    "  balance leastconn",
    "  option httpchk HEAD /",
    ...(usesRelays ? ["  option allbackups"] : []),
  ];
  // A restarting gateway refuses connections, and haproxy retries them on another gateway at once. The gateway
  // therefore need not be marked down quickly, and two gateways that restart in turn are never down at the same time.
  const checkTiming = "inter 1s fall 3 rise 1 downinter 200ms";
  const retry = "  retry-on conn-failure empty-response";
  const [prometheus] = backends.filter(({ panel }) => panel === "prometheus");
  const [dashboard] = backends.filter(({ panel }) => panel === "dashboard");
  const lines = [
    "# Written by microcephd from the gateways that are placed; changes here are overwritten.",
    "global",
    ...(dropsRoot ? ["  user nobody", "  group nogroup"] : []),
    // A reload passes the listening sockets to the new process, so that no connection is refused during the reload.
    `  stats socket ${socket} mode 600 level admin expose-fd listeners`,
    "  log stdout format raw local0 notice",
    "defaults",
    "  mode http",
    "  log global",
    // A host without power does not refuse connections, so a request waits this long before it goes to another gateway.
    "  timeout connect 1s",
    "  timeout check 3s",
    "  timeout client 10m",
    "  timeout server 10m",
    "  option redispatch 1",
    "  retries 5",
    ...(s3
      ? [
          "frontend s3",
          // `transparent` lets haproxy bind the virtual IP while another node holds it.
          `  bind ${listeners(port)} transparent`,
          ...request("http"),
          "  default_backend gateways",
          "backend gateways",
          ...reuse,
          ...healthCheck,
          retry,
          `  default-server ${checkTiming}`,
          ...plain,
        ]
      : []),
    ...(encrypted.length === 0
      ? []
      : [
          "frontend s3-tls",
          ...(certificate === null ? ["  mode tcp"] : []),
          `  bind ${listeners(tlsPort)} transparent${certificate === null ? "" : ` ssl crt ${certificate}`}`,
          ...request("https"),
          "  default_backend gateways-tls",
          "backend gateways-tls",
          ...(certificate === null ? ["  mode tcp"] : [retry, ...reuse]),
          ...healthCheck,
          // A gateway's certificate covers the names that clients use, so it is not verified. The traffic is still
          // encrypted.
          `  default-server ${checkTiming} ${certificate === null ? "check-ssl" : "ssl"} verify none`,
          ...encrypted,
        ]),
    // Only the active manager serves the metrics and the dashboard, so the checks select that manager.
    ...(prometheus?.port == null
      ? []
      : [
          "frontend prometheus",
          `  bind ${endpoint(vip, prometheus.port + 1)} transparent`,
          "  default_backend prometheus",
          "backend prometheus",
          "  option httpchk GET /metrics",
          "  http-check expect string ceph_health_status",
          "  default-server inter 2s fall 2 rise 1",
          ...servers("port", "prometheus"),
        ]),
    ...(dashboard?.tlsPort == null
      ? []
      : [
          "frontend dashboard",
          "  mode tcp",
          `  bind ${endpoint(vip, dashboard.tlsPort + 1)} transparent`,
          "  default_backend dashboard",
          "backend dashboard",
          "  mode tcp",
          "  option httpchk GET /",
          "  http-check expect status 200",
          "  default-server inter 2s fall 2 rise 1 check-ssl verify none",
          ...servers("tlsPort", "dashboard"),
        ]),
    ...(nfsPort === undefined || ranks.length === 0
      ? []
      : nfsSections({ bind: listeners(nfsPort), source: standIn?.address ?? vip }, ranks, backends)),
  ];
  return haproxyText(lines);
}

function endpoint(address: string, port: number): string {
  return hostPort(checkedAddress("address", address), port);
}

/**
 * The NFS frontend and its backends. Each client is mapped to one rank, because only that gateway knows the client's
 * open files and locks. The client waits for that gateway and is never sent to another. haproxy closes the connection
 * to a host that stops responding, so that the client reconnects (RFC 8881, 2.10.13).
 * A gateway also recognises a client by its source address (`check_clid`), so haproxy connects from the virtual IP on
 * every node. There are no health checks, because a node that does not hold the virtual IP could not run them.
 */
function nfsSections(
  listener: { readonly bind: string; readonly source: string },
  ranks: readonly number[],
  backends: readonly Backend[],
): string[] {
  const source = `source ${endpoint(listener.source, 0)}`;
  return [
    "frontend nfs",
    "  mode tcp",
    `  bind ${listener.bind} transparent`,
    `  use_backend nfs-%[src,crc32(1),mod(${ranks.length})]`,
    ...ranks.flatMap((rank, index) => [
      `backend nfs-${index}`,
      "  mode tcp",
      ...backends
        .filter((one) => one.rank === rank && one.port !== null)
        .map(
          ({ handle, address, port }) =>
            `  server ${handle} ${endpoint(address, port ?? 0)} ${source} tcp-ut 5s`,
        ),
    ]),
  ];
}

/**
 * The prefix length with which a node assigns the virtual IP. It is a host prefix, because with a shorter one:
 * - The virtual IP becomes the source of the node's own connections. In IPv4, that affects destinations that are in the
 * virtual IP's network but not in the node's. In IPv6 it affects all, unless keepalived marks the address as deprecated
 * (RFC 6724, rule 3), which it does for a host prefix (vrrp_ipaddress.c).
 * - Linux removes an IPv4 address together with the primary address of its network, for example when that is renewed.
 */
export function heldPrefix(vip: string): number {
  return isIPv6(vip) ? 128 : 32;
}

/**
 * Renders keepalived's configuration. VRRP (RFC 5798) assigns the virtual IP to one of the hosts whose haproxy runs.
 */
export function keepalivedConfig(
  { vip }: Pick<IngressConfig, "vip">,
  handle: Handle,
  networkInterface: string,
  { check, precedence }: Pick<IngressPaths, "check" | "precedence">,
): string {
  return configText([
    "# Written by microcephd; changes here are overwritten.",
    "global_defs {",
    `  router_id ${handle}`,
    // Version 3 allows intervals below one second. The virtual IP moves after three missed advertisements.
    "  vrrp_version 3",
    "  script_user root",
    "  enable_script_security",
    "}",
    "vrrp_script haproxy {",
    `  script "${check}"`,
    "  interval 1",
    "  fall 2",
    "  rise 1",
    "}",
    // keepalived adds the file's value times the weight to the priority, within 1 to 254. Below -253, it stops.
    "track_file precedence {",
    `  file "${precedence}"`,
    "  weight 200",
    "}",
    "vrrp_instance s3 {",
    // The virtual IP moves when the node that holds it fails, but not when another node comes back.
    "  state BACKUP",
    "  nopreempt",
    `  interface ${interfaceName.parse(networkInterface)}`,
    `  virtual_router_id ${routerId(vip)}`,
    `  priority ${priority(handle)}`,
    "  advert_int 0.5",
    // Clients that have learned the hardware address of a host that held the address briefly are corrected.
    "  garp_master_refresh 5",
    ...(isIPv6(vip) ? ["  native_ipv6"] : []),
    "  virtual_ipaddress {",
    `    ${checkedAddress("address", vip)}/${heldPrefix(vip)}`,
    "  }",
    "  track_script {",
    "    haproxy",
    "  }",
    "  track_file {",
    "    precedence",
    "  }",
    "}",
  ]);
}

/**
 * A script that exits with 0 while haproxy's master runs. keepalived runs it every second, so it uses only the shell's
 * built-in commands.
 */
export function checkScript({ pid }: Pick<IngressPaths, "pid">): string {
  return `#!/bin/sh\nread -r pid <'${pid}'\nkill -0 "$pid"\n`;
}

const byteOf = (text: string): number => hash("sha256", text, "buffer")[0] ?? 0;

/**
 * The VRRP router ID, from 1 to 255. All nodes of one virtual IP get the same ID, and it rarely collides with another
 * router's.
 */
function routerId(vip: string): number {
  return (byteOf(vip) % 255) + 1;
}

/** The VRRP priority, from 50 to 200. If two priorities are equal, VRRP prefers the host with the higher address. */
function priority(handle: Handle): number {
  return 50 + (byteOf(handle) % 151);
}
