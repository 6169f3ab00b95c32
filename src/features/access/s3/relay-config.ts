// The relay lets a gateway see the clients of the virtual IP (docs/design/ceph.md, "The client's address").

import { isIPv6 } from "node:net";
import { z } from "zod";
import { checkedAddress } from "#ceph/config/config-text.ts";
import { haproxyText } from "#ceph/daemons/haproxy.ts";
import { ipAddress } from "#ids/address.ts";
import { hostPort } from "#ids/host-port.ts";
import { ipv6Loopback, loopback } from "./radosgw.ts";
import { tokenDigest } from "./relay-facts.ts";
import { type GatewayConfig, gatewayConfig } from "./spec.ts";

/** Firewalls between members already allow Ceph's ports, which end here before Ceph 18. Ceph skips a port in use. */
export const relayPort = 7300;

export type Scheme = "http" | "https";

/** What a relay needs to know about the cluster. */
export const relaySettings = z.object({
  vip: ipAddress,
  /** Whether the members reach each other by IPv6. */
  listensOnIpv6: z.boolean(),
  /** The digests of the members' tokens. */
  digests: z.array(tokenDigest),
  /** The other gateways that have a relay. */
  peers: z.array(
    z.object({
      handle: z.string(),
      address: ipAddress,
      bind: ipAddress.exactOptional(),
      http: gatewayConfig.shape.port,
      https: gatewayConfig.shape.port,
    }),
  ),
});
export type RelaySettings = z.infer<typeof relaySettings>;

export function portsByScheme({ port, tls }: GatewayConfig): Record<Scheme, number | null> {
  return { http: port, https: tls?.port ?? null };
}

/** The address at which the relay reaches its gateway. It must be of the same family as the clients' addresses. */
export function loopbackFor(vip: string): string {
  return isIPv6(vip) ? ipv6Loopback : loopback;
}

/** The unique ID in the PROXY header of a connection to a relay. It names the sender's token and the relay's backend. */
export function relayRequest(token: string, backend: Scheme | `${Scheme}-local`): string {
  return `${token}:${backend}`;
}

/** A `server` line for a gateway's relay. The health check goes to the gateway itself. */
export function relayServer(
  { handle, address, bind }: { readonly handle: string; readonly address: string; readonly bind?: string },
  gatewayPort: number,
  scheme: Scheme,
): string {
  const relay = hostPort(checkedAddress("address", address), relayPort);
  // Without a port, haproxy takes the last group of an IPv6 address for one, and rejects the whole configuration.
  const checkAt = bind === undefined ? "" : ` addr ${hostPort(checkedAddress("address", bind), gatewayPort)}`;
  const check = `check${checkAt} port ${gatewayPort}${scheme === "https" ? " check-ssl verify none" : ""}`;
  return `  server ${handle} ${relay} send-proxy-v2 proxy-v2-options unique-id ${check}`;
}

/** Renders the relay's haproxy configuration. */
export function relayConfig(
  { vip, listensOnIpv6, digests, peers }: RelaySettings,
  gateway: GatewayConfig,
  {
    socket,
    token,
    dropsRoot,
  }: { readonly socket: string; readonly token: string; readonly dropsRoot: boolean },
): string {
  function backends(scheme: Scheme): string[] {
    const port = portsByScheme(gateway)[scheme];
    const source = `source ${hostPort(isIPv6(vip) ? "::" : "0.0.0.0", 0)} usesrc clientip`;
    const own = port === null ? [] : [`  server :own ${hostPort(loopbackFor(vip), port)} ${source}`];
    return [
      // The ingress cannot repeat an upload once the relay has accepted the connection. If the gateway refuses, the
      // relay therefore passes the connection to another relay, which may use only its own gateway.
      `backend ${scheme}`,
      "  balance first",
      "  option httpchk HEAD /",
      "  default-server inter 5s fall 1 rise 1 downinter 200ms",
      ...own,
      ...peers.flatMap((peer) => (peer[scheme] === null ? [] : relayServer(peer, peer[scheme], scheme))),
      `backend ${scheme}-local`,
      ...own,
    ];
  }
  const backend = "%[fc_pp_unique_id,field(2,:)]";
  return haproxyText([
    "# Written by microcephd from the gateways that are placed; changes here are overwritten.",
    "global",
    // Connecting from a foreign address needs CAP_NET_RAW, which only haproxy 2.8 and later can keep without root.
    ...(dropsRoot
      ? [".if feature(LINUX_CAP)", "  user nobody", "  group nogroup", "  setcap cap_net_raw", ".endif"]
      : []),
    `  stats socket ${socket} mode 600 level admin expose-fd listeners`,
    "  log stdout format raw local0 notice",
    // By default, haproxy allocates tables for as many connections as the limit of open files allows.
    "  maxconn 8192",
    "  no strict-limits",
    "defaults",
    "  mode tcp",
    "  log global",
    "  timeout connect 1s",
    "  timeout check 3s",
    "  timeout client 10m",
    "  timeout server 10m",
    "  option redispatch 1",
    "  retries 5",
    "frontend relay",
    `  bind ${listensOnIpv6 ? `[::]:${relayPort} v4v6` : `0.0.0.0:${relayPort}`} accept-proxy`,
    ...digests.map((digest) => `  acl member fc_pp_unique_id,field(1,:),sha2(256),hex -m str -i ${digest}`),
    "  tcp-request session reject unless member",
    `  unique-id-format ${token}:${backend}-local`,
    `  use_backend ${backend}`,
    ...backends("http"),
    ...backends("https"),
  ]);
}
