import { z } from "zod";
import type { VirtualIp } from "#control/services/daemon-kind.ts";
import { placementFields } from "#control/services/service-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { ipAddress } from "#ids/address.ts";
import { type NfsSettings, nfsSettings } from "./ganesha-config.ts";
import { nfsRank } from "./names.ts";

export const defaultNfsPort = 2049;

const nfsCluster = nfsSettings.omit({ bind: true });
/** The settings that all gateways of one NFS cluster share. */
export type NfsCluster = z.output<typeof nfsCluster>;

/** The desired state of the NFS gateways. */
export const nfsSpec = nfsSettings.extend({
  ...placementFields,
  /** The addresses of the gateways that do not use `bind`, by member. */
  binds: z.record(z.string(), ipAddress).optional(),
  /** The ports of the gateways that do not use their NFS cluster's, by member. It needs `formatFor.memberGateways`. */
  ports: z.record(z.string(), nfsSettings.shape.port).optional(),
  /** The members whose gateways belong to another NFS cluster. */
  others: z.record(z.string(), nfsCluster).optional(),
  /** Set if the only gateway runs on the member that holds the virtual IP. The count is then 1. */
  followsVip: z.literal(true).optional(),
});
export type NfsSpec = z.output<typeof nfsSpec>;

/**
 * The configuration of one gateway. The planner adds the rank to the decision. The rank is null in a decision from
 * before gateways had ranks, and such a gateway is deployed again.
 */
export type NfsConfig = NfsSettings & { readonly rank?: number | null };
export const nfsConfig: z.ZodType<NfsConfig> = nfsSettings.extend({ rank: nfsRank.nullable().default(null) });

export function nfsFingerprint({ cluster, bind, minVersion, rank, port }: NfsConfig): string {
  return [cluster, bind ?? "*", `4.${minVersion}`, ...(rank === null ? ["no rank"] : []), port].join(" ");
}

export function nfsClusterOn(spec: NfsSpec, peer: string): NfsCluster {
  const { cluster, port, minVersion } = spec.others?.[peer] ?? spec;
  return { cluster, port, minVersion };
}

/** Whether haproxy forwards clients from the virtual IP to the gateways. The gateways then do not see the clients' addresses. */
export function isBehindVirtualIp(virtualIp: VirtualIp | null): boolean {
  return virtualIp?.services.includes("nfs") === true;
}

/** Throws USAGE if the virtual IP uses the gateways' port: both may be on one host, where a gateway listens on all addresses. */
export function refuseVirtualPort(port: number, virtualPorts: readonly number[], member?: string): void {
  if (!virtualPorts.includes(port)) return;
  throw new MicrocephError(
    "USAGE",
    // No button: the page cannot choose a port.
    `NFS gateways and ingress cannot both listen on port ${port}: move the gateways to another port (microceph enable nfs --cluster-id NAME --bind-port 12049${member === undefined ? "" : ` --target ${member}`})`,
  );
}
