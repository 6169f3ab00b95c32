import type { Cephx } from "#control/services/daemon-kind.ts";
import { hostUser } from "#control/services/key-only-daemon.ts";
import type { ServiceKind } from "#control/services/service-kind.ts";
import { readCertificate } from "#features/cluster/certificates/gateway-store.ts";
import { hostPort } from "#ids/host-port.ts";
import { ensureGatewayPools } from "./gateway-pools.ts";
import { LocalS3Gateway } from "./local-gateway.ts";
import { relayUnitType } from "./local-relay.ts";
import {
  configOn,
  defaultPort,
  type GatewayConfig,
  type GatewaySpec,
  gatewayConfig,
  gatewayFingerprint,
  gatewaySpec,
  isLoopback,
  portsOf,
} from "./spec.ts";
import { tagZonePools } from "./zone-pools.ts";

/**
 * Besides reading the maps, radosgw writes to the cluster log, and it creates, tags and tunes a zone's pools when it
 * first needs them (rgw_init_ioctx). The monitors allow that only with write access to the whole `osd` service
 * (OSDMonitor::enforce_pool_op_caps). Registering in the manager's service map needs no capability.
 */
const gatewayUser: Cephx = {
  ...hostUser({
    mon: "profile simple-rados-client, allow service osd rw, allow command log",
    osd: "allow rwx tag rgw *=*",
  }),
  formerCapabilities: { mon: "allow rw", osd: "allow rwx", mgr: "allow rw" },
  tagPools: tagZonePools,
};

/** The S3 and Swift gateway, `radosgw`. */
export const s3Kind: ServiceKind<GatewaySpec, GatewayConfig, LocalS3Gateway> = {
  type: "rgw",
  title: "S3 gateway",
  outage: "All S3 buckets are offline.",
  spec: gatewaySpec,
  linkedProperties: { "ports and certificates": ["port", "tls", "certificates", "sharedCertificate"] },
  memberProperties: ["ports", "binds", "certificates"],
  config: gatewayConfig,
  packages: [{ name: "radosgw" }],
  extraUnits: [relayUnitType],
  poolApplication: "rgw",
  cephx: {
    ...gatewayUser,
    optionPrefix: "rgw_",
    readsOptionsAtStart: true,
    mountsCephFs: false,
    inServiceMap: true,
    survivesBlocklist: false,
  },
  fingerprint: gatewayFingerprint,
  configFor: (spec, peer, owner) => configOn(spec, peer ?? "", owner),
  settingsOwners: ({ ports, certificates }) => Object.keys({ ...ports, ...certificates }).sort(),
  listensAt: (config) => ({ address: config.bind ?? null, ports: portsOf(config) }),
  announce: ({ port, tls, bind }) => {
    if (isLoopback(bind)) return [];
    const service = { type: "_s3._tcp", ...(bind !== undefined && { address: bind }) } as const;
    return tls === undefined
      ? [{ ...service, port: port ?? defaultPort, txt: ["scheme=http"] }]
      : [{ ...service, port: tls.port, txt: ["scheme=https"], tls: true }];
  },
  url: ({ port, tls, bind }, address) =>
    tls === undefined
      ? `http://${hostPort(bind ?? address, port ?? defaultPort)}`
      : `https://${hostPort(bind ?? address, tls.port)}`,
  summary: ({ port, tls }) => ({ port, tls_port: tls?.port ?? null }),
  async prepare({ tls }, ceph, call) {
    await ensureGatewayPools(ceph, call);
    if (tls === undefined) return {};
    const pair = await readCertificate(ceph, tls.certificate, call);
    return pair === undefined
      ? { abandon: "the gateway's certificate is no longer stored" }
      : { secrets: { tls: pair } };
  },
  daemon: (node) => new LocalS3Gateway(node),
};
