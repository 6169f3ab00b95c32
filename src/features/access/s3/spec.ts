import { z } from "zod";
import { port } from "#api/contract/services.ts";
import { placementFields } from "#control/services/service-kind.ts";
import { ipAddress } from "#ids/address.ts";

export const defaultPort = 80;
export const defaultTlsPort = 443;
/** The ports of gateways that are started for a bucket, if a member cannot open the default port. */
export const sparePort = 11_080;
export const spareTlsPort = 11_443;

const certificateDigest = z.string().regex(/^[0-9a-f]{64}$/);

/** The configuration of one S3 gateway. */
export const gatewayConfig = z.object({
  /** Null if the gateway serves only HTTPS. */
  port: port.nullable(),
  tls: z.object({ port, certificate: certificateDigest }).optional(),
  /** The address at which the gateway accepts clients; absent means all addresses. */
  bind: ipAddress.optional(),
});
export type GatewayConfig = z.infer<typeof gatewayConfig>;

/** Null means that the protocol is off. */
export interface GatewayPorts {
  readonly port: number | null;
  readonly tlsPort: number | null;
}

/** The ports that are set for one member. An absent port follows the cluster's. */
const ownPorts = z.object({
  port: port.nullable().exactOptional(),
  tlsPort: port.nullable().exactOptional(),
});
export type OwnPorts = z.infer<typeof ownPorts>;

/** The desired state of the S3 gateways. `ports`, `binds` and `sharedCertificate` need `formatFor.memberGateways`. */
export const gatewaySpec = z.object({
  ...placementFields,
  ...gatewayConfig.omit({ bind: true }).shape,
  /** The certificates of the gateways that do not use the common one, by member. */
  certificates: z.record(z.string(), certificateDigest).optional(),
  ports: z.record(z.string(), ownPorts).optional(),
  binds: z.record(z.string(), ipAddress).optional(),
  /** The common certificate while `tls` is absent, for the members that have an HTTPS port of their own. */
  sharedCertificate: certificateDigest.optional(),
});
export type GatewaySpec = z.infer<typeof gatewaySpec>;

export function clusterPorts({ port: httpPort, tls }: GatewayConfig): GatewayPorts {
  return { port: httpPort, tlsPort: tls?.port ?? null };
}

export function portsOn(spec: GatewaySpec, peer: string): GatewayPorts {
  return { ...clusterPorts(spec), ...spec.ports?.[peer] };
}

export function commonCertificate({ tls, sharedCertificate }: GatewaySpec): string | undefined {
  return tls?.certificate ?? sharedCertificate;
}

/** The digests of all certificates in the desired state. */
export function digestsOf(spec: GatewaySpec): string[] {
  return [...new Set([commonCertificate(spec) ?? [], Object.values(spec.certificates ?? {})].flat())];
}

/** Concurrent edits can leave an HTTPS port without a certificate. Nothing has this digest, so no gateway is deployed. */
const missingCertificate = "0".repeat(64);

/** The configuration of the gateway on `peer`, which uses the ports and the certificate of `owner`. */
export function configOn(spec: GatewaySpec, peer: string, owner: string = peer): GatewayConfig {
  const { port: httpPort, tlsPort } = portsOn(spec, owner);
  const certificate = spec.certificates?.[owner] ?? commonCertificate(spec) ?? missingCertificate;
  const bind = spec.binds?.[peer];
  return {
    port: httpPort,
    ...(tlsPort !== null && { tls: { port: tlsPort, certificate } }),
    ...(bind !== undefined && { bind }),
  };
}

/** Whether clients of the virtual IP should use HTTPS. The cluster's setting decides, unless no gateway follows it. */
export function prefersTls(spec: GatewaySpec): boolean {
  const followsCluster = spec.count > spec.targets.length || spec.targets.length === 0;
  const all = followsCluster ? [clusterPorts(spec)] : spec.targets.map((peer) => portsOn(spec, peer));
  return spec.tls === undefined
    ? all.every((one) => one.port === null)
    : all.some((one) => one.tlsPort !== null);
}

export function isLoopback(address: string | undefined): boolean {
  return address === "::1" || address?.startsWith("127.") === true;
}

export function gatewayFingerprint({ port: httpPort, tls, bind }: GatewayConfig): string {
  return [httpPort ?? "-", tls === undefined ? [] : [tls.port, tls.certificate], bind ?? []].flat().join(" ");
}

/** The ports on which a gateway listens. */
export function portsOf({ port: httpPort, tls }: GatewayConfig): number[] {
  return [httpPort ?? [], tls?.port ?? []].flat();
}
