import { z } from "zod";
import { port } from "#api/contract/services.ts";
import { placementFields } from "#control/services/service-kind.ts";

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
});
export type GatewayConfig = z.infer<typeof gatewayConfig>;

/** The desired state of the S3 gateways. */
export const gatewaySpec = z.object({
  ...placementFields,
  ...gatewayConfig.shape,
  /** The certificates of the gateways that do not use the common one, by member. */
  certificates: z.record(z.string(), certificateDigest).optional(),
});
export type GatewaySpec = z.infer<typeof gatewaySpec>;

export function gatewayFingerprint({ port: httpPort, tls }: GatewayConfig): string {
  return [httpPort ?? "-", ...(tls === undefined ? [] : [tls.port, tls.certificate])].join(" ");
}

/** The ports on which a gateway listens. */
export function portsOf({ port: httpPort, tls }: GatewayConfig): number[] {
  return [httpPort ?? [], tls?.port ?? []].flat();
}
