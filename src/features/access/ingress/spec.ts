import { z } from "zod";
import { port } from "#api/contract/services.ts";
import { placementFields } from "#control/services/service-kind.ts";
import { defaultTlsPort } from "#features/access/s3/spec.ts";
import { ipAddress } from "#ids/address.ts";

/** An automatic count of the members that can hold the virtual IP starts here. */
export const fewestHolders = 2;

/** What the cluster has obtained its virtual IP from a DHCP server with. */
export const leaseTerms = z.object({
  /** The cluster's hardware address, which is also its client identifier. */
  mac: z.mac(),
  /** The duration of the first lease. Renewals do not change it. */
  seconds: z.int().min(0),
});
export type LeaseTerms = z.infer<typeof leaseTerms>;

/** The configuration of the ingress on one host. */
export const ingressConfig = z.object({
  port,
  /** Absent in decisions of early versions, where it means 443. */
  tlsPort: port.optional(),
  /** Absent if the virtual IP does not serve NFS. */
  nfsPort: port.optional(),
  vip: ipAddress,
  /** The prefix length of the virtual IP's network. */
  prefix: z.int().min(1).max(128),
  /** Absent if the address is fixed. */
  lease: leaseTerms.optional(),
});
export type IngressConfig = z.infer<typeof ingressConfig>;

/** The desired state of the ingress. */
export const ingressSpec = ingressConfig.extend({
  ...placementFields,
  /** Whether the cluster chose `count`, and may raise it. Earlier versions did not record that. */
  isAutomatic: z.boolean().optional(),
  /** The HTTP services behind the virtual IP; absent means all. "dashboard" includes Prometheus. */
  fronts: z.array(z.enum(["rgw", "dashboard"])).optional(),
});
export type IngressSpec = z.infer<typeof ingressSpec>;

/** Earlier versions stored their default as a count of two. */
export function isCountAutomatic({ isAutomatic, count, targets }: IngressSpec): boolean {
  return targets.length === 0 && (isAutomatic ?? count === fewestHolders);
}

export function ingressFingerprint(config: IngressConfig): string {
  const nfs = config.nfsPort === undefined ? [] : `nfs ${config.nfsPort}`;
  const leased = config.lease === undefined ? [] : "leased";
  return [nfs, `${config.vip}/${config.prefix}`, config.port, config.tlsPort ?? [], leased].flat().join(" ");
}

/** The ports on which the ingress listens for the gateways. */
export function ingressPorts(config: Pick<IngressConfig, "port" | "tlsPort" | "nfsPort">): number[] {
  return [config.port, config.tlsPort ?? defaultTlsPort, config.nfsPort ?? []].flat();
}
