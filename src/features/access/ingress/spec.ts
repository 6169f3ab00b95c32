import { z } from "zod";
import { port } from "#api/contract/services.ts";
import { placementFields } from "#control/services/service-kind.ts";
import { defaultTlsPort } from "#features/access/s3/spec.ts";
import { ipAddress } from "#ids/address.ts";

/** An automatic count of the members that can hold the virtual IP starts here. */
export const fewestHolders = 2;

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
  return [nfs, `${config.vip}/${config.prefix}`, config.port, config.tlsPort ?? []].flat().join(" ");
}

/** The ports on which the ingress listens for the gateways. */
export function ingressPorts(config: Pick<IngressConfig, "port" | "tlsPort" | "nfsPort">): number[] {
  return [config.port, config.tlsPort ?? defaultTlsPort, config.nfsPort ?? []].flat();
}
