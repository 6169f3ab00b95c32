import { httpModulePorts, httpModules, httpModuleUrl } from "#ceph/plan/http-modules.ts";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { deployedDaemons } from "#control/services/placed-daemons.ts";
import { desiredSpec, type PlacementRound, type ServiceKind } from "#control/services/service-kind.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { defaultTlsPort, portsOf, prefersTls } from "#features/access/s3/spec.ts";
import { hostPort } from "#ids/host-port.ts";
import type { Handle } from "#ids/ids.ts";
import { leaseUnitType } from "./dhcp-client.ts";
import { LocalIngress } from "./local-ingress.ts";
import {
  fewestHolders,
  type IngressConfig,
  type IngressSpec,
  ingressConfig,
  ingressFingerprint,
  ingressPorts,
  ingressSpec,
} from "./spec.ts";

/** haproxy in front of the gateways, at a virtual IP that keepalived moves between hosts. */
export const ingressKind: ServiceKind<IngressSpec, IngressConfig, LocalIngress> = {
  type: "ingress",
  title: "ingress",
  outage: "Nothing answers at the virtual IP.",
  spec: ingressSpec,
  linkedProperties: {
    "virtual IP": ["vip", "prefix", "lease"],
    ports: ["port", "tlsPort", "nfsPort"],
    placement: ["isAutomatic"],
  },
  config: ingressConfig,
  packages: [{ name: "haproxy" }, { name: "keepalived" }],
  defaultCount: fewestHolders,
  extraUnits: ["ingress-vip", leaseUnitType],
  memoryBytes: () => 64 * 2 ** 20,
  cephx: null,
  fingerprint: ingressFingerprint,
  configFor: (spec) => ingressConfig.parse(spec),
  listensAt: (config) => ({ address: config.vip, ports: ingressPorts(config) }),
  requiredNetwork: ({ vip, prefix }) => `${vip}/${prefix}`,
  placement: async (round) => ({ select: (hosts) => oneGatewayRestart(hosts, round) }),
  virtualIp: (spec) => ({
    address: spec.vip,
    ports: ingressPorts(spec),
    services: [...(spec.fronts ?? ["rgw", "dashboard"]), ...(spec.nfsPort === undefined ? [] : ["nfs"])],
  }),
  forwardedPort({ port, tlsPort = defaultTlsPort, nfsPort = null }, service, tls) {
    if (service === s3Kind.type) return tls ? tlsPort : port;
    return service === "nfs" ? nfsPort : null;
  },
  url(deployed, _, { spec, services, followerUrl }) {
    const config = spec ?? deployed;
    const forwardsS3 = spec?.fronts?.includes("rgw") !== false;
    if (config.nfsPort !== undefined && !forwardsS3) return `nfs://${hostPort(config.vip, config.nfsPort)}`;
    const servesS3 = forwardsS3 && desiredSpec(s3Kind, services) !== null;
    const shareUrl = servesS3 ? null : followerUrl();
    if (shareUrl !== null) return shareUrl;
    if (!forwardsS3) return spec?.fronts?.includes("dashboard") ? managerUrl(config.vip, services) : null;
    const tlsPort = tlsPortOf(config, services);
    return tlsPort === null
      ? `http://${hostPort(config.vip, config.port)}`
      : `https://${hostPort(config.vip, tlsPort)}`;
  },
  summary: (spec, services) => ({
    port: spec.port,
    tls_port: tlsPortOf(spec, services),
    nfs_port: spec.nfsPort ?? null,
    vip: `${spec.vip}/${spec.prefix}`,
    ...(spec.lease && { lease_mac: spec.lease.mac }),
  }),
  daemon: (node) => new LocalIngress(node),
};

/** The dashboard's URL at the virtual IP, or the URL of the metrics if only Prometheus is enabled. */
function managerUrl(vip: string, services: DesiredServices): string | null {
  const ports = httpModulePorts(services);
  for (const mgrModule of httpModules) {
    const port = ports[mgrModule];
    if (port !== undefined) return httpModuleUrl(mgrModule, vip, port + 1);
  }
  return null;
}

/** The ingress serves HTTPS only if the S3 gateways do. */
function tlsPortOf({ tlsPort = defaultTlsPort }: IngressConfig, services: DesiredServices): number | null {
  const gateways = desiredSpec(s3Kind, services);
  return gateways !== null && prefersTls(gateways) ? tlsPort : null;
}

/**
 * An S3 gateway that uses a port of the virtual IP restarts when its host gets the ingress. Such hosts therefore take
 * turns, and a host that has refused the ingress before comes last.
 */
function oneGatewayRestart(
  hosts: readonly Handle[],
  { spec, entries, refusals }: PlacementRound<IngressSpec, IngressConfig>,
): readonly Handle[] {
  if (spec === null) return hosts;
  const ports = ingressPorts(spec);
  const restarting = deployedDaemons(s3Kind, entries)
    .filter(({ config }) => portsOf(config).some((port) => ports.includes(port)))
    .map(({ handle }) => handle);
  const isUnderWay = deployedDaemons(ingressKind, entries).some(
    ({ handle, open }) => open && restarting.includes(handle),
  );
  const [next] = hosts.filter((host) => restarting.includes(host)).sort((a, b) => refusals(a) - refusals(b));
  return hosts.filter((host) => !restarting.includes(host) || (host === next && !isUnderWay));
}
