import { z } from "zod";
import { nfsSettings } from "../../features/nfs/ganesha-config.ts";
import { ipAddress } from "../../ids/address.ts";
import { isPeerId, type PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import { gatewayTls } from "../decisions.ts";

/** Services that are placed by name or by number; these are their names in the document, too. */
export type PlacedService = "rgw" | "nfs" | "ingress" | "rbd-mirror" | "cephfs-mirror";

const labelValue = z.string().min(1).max(63);
const port = z.int().min(1).max(65_535);
const where = {
  targets: z.array(z.custom<PeerId>(isPeerId)).max(1000),
  count: z.int().min(0).max(1000),
  zone: labelValue.optional(),
};
const nfsCluster = nfsSettings.omit({ bind: true });
/** What the gateways of one NFS cluster id have in common. */
export type NfsCluster = z.output<typeof nfsCluster>;
const specs = {
  rgw: z.object({
    ...where,
    port: port.nullable(),
    tls: gatewayTls.optional(),
    /** What the gateways of these members show instead. */
    certificates: z.record(z.string(), gatewayTls.shape.certificate).optional(),
  }),
  nfs: nfsSettings.extend({
    ...where,
    /** Where the gateways of these members listen instead. */
    binds: z.record(z.string(), ipAddress).optional(),
    /** Members whose gateways belong to another NFS cluster. */
    others: z.record(z.string(), nfsCluster).optional(),
  }),
  "rbd-mirror": z.object(where),
  "cephfs-mirror": z.object(where),
  ingress: z.object({
    ...where,
    port,
    tlsPort: port.optional(),
    /** Where it is the address of NFS gateways; undefined: it is not. */
    nfsPort: port.optional(),
    /** Whether it is that of S3 gateways, and of what managers show. */
    fronts: z.array(z.enum(["rgw", "dashboard"])).optional(),
    vip: ipAddress,
    prefix: z.int().min(1).max(128),
  }),
} as const;
export type Spec<Service extends PlacedService> = z.output<(typeof specs)[Service]>;

/** What the daemon of one member is told: a gateway may have its own certificate, or address and NFS cluster. */
export function specOn(spec: Spec<PlacedService>, peer: PeerId): Spec<PlacedService> {
  if ("certificates" in spec && spec.tls !== undefined) {
    const { certificates, ...told } = spec;
    return { ...told, tls: { ...spec.tls, certificate: certificates?.[peer] ?? spec.tls.certificate } };
  }
  if (!("cluster" in spec)) return spec;
  const { binds, others: _, ...told } = spec;
  return { ...told, ...nfsClusterOn(spec, peer), bind: binds?.[peer] ?? told.bind };
}

export function nfsClusterOn(spec: Spec<"nfs">, peer: string): NfsCluster {
  const { cluster, port, minVersion } = spec.others?.[peer] ?? spec;
  return { cluster, port, minVersion };
}

/** Whether NFS gateways have a common address, so that they see the ingress where their clients are. */
export function isNfsFronted(services: Readonly<Record<string, Json>>): boolean {
  return specFor("ingress", services)?.nfsPort !== undefined;
}

/** Where the ingress speaks TLS unless it is told. */
export const defaultTlsPort = 443;

/** Ports of the common address. */
export function ingressPorts(spec: Pick<Spec<"ingress">, "port" | "tlsPort" | "nfsPort"> | null): number[] {
  return spec === null ? [] : [spec.port, spec.tlsPort ?? defaultTlsPort, spec.nfsPort ?? []].flat();
}

/** The spec, as the document has it; null when none is, or none that can be read. */
export function specFor<Service extends PlacedService>(
  service: Service,
  services: Readonly<Record<string, Json>>,
): Spec<Service> | null {
  return (specs[service].safeParse(services[service]).data as Spec<Service> | undefined) ?? null;
}
