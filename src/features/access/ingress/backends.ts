import { httpModulePorts, httpModules } from "#ceph/plan/http-modules.ts";
import type { ClusterState } from "#control/services/daemon-kind.ts";
import { type PlacedDaemon, placedDaemons } from "#control/services/placed-daemons.ts";
import { desiredSpec } from "#control/services/service-kind.ts";
import { nfsKind } from "#features/access/nfs/kind.ts";
import { nfsRanks } from "#features/access/nfs/ranks.ts";
import { isBehindVirtualIp } from "#features/access/nfs/spec.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { hasRelay, unreachableRelays } from "#features/access/s3/relay-facts.ts";
import { commonCertificate, isLoopback } from "#features/access/s3/spec.ts";
import type { Handle } from "#ids/ids.ts";
import type { Backend, Front } from "./daemon-config.ts";

/** What haproxy forwards to: the deployed gateways, and the managers if they serve the dashboard or Prometheus. */
export function frontOf(
  { services, entries, virtualIp, addressOf, factsOf }: ClusterState,
  self: Handle,
): Front {
  const isFronted = (service: string): boolean => virtualIp?.services.includes(service) ?? true;
  const servesNfs = isBehindVirtualIp(virtualIp);
  const managerPorts = isFronted("dashboard") ? httpModulePorts(services) : {};

  function backendsOf({ type, handle, body }: PlacedDaemon): Backend[] {
    const address = addressOf(handle);
    if (address === null) return [];
    if (type === s3Kind.type && isFronted(type)) {
      const { port, tls, bind } = s3Kind.config.parse(body);
      if (isLoopback(bind)) return [];
      const isRelayed = hasRelay(factsOf(handle)) && !unreachableRelays(factsOf(self)).includes(handle);
      return [
        {
          handle,
          address,
          port,
          tlsPort: tls?.port ?? null,
          ...(bind !== undefined && { bind }),
          ...(isRelayed && { isRelayed }),
        },
      ];
    }
    if (type === nfsKind.type && servesNfs) {
      const { bind, port, rank = null } = nfsKind.config.parse(body);
      return rank === null ? [] : [{ handle, address: bind ?? address, port, tlsPort: null, rank }];
    }
    if (type !== "mgr") return [];
    return httpModules.flatMap((mgrModule) => {
      const port = managerPorts[mgrModule];
      if (port === undefined) return [];
      return {
        handle,
        address,
        ...(mgrModule === "prometheus" ? { port, tlsPort: null } : { port: null, tlsPort: port }),
        panel: mgrModule,
      };
    });
  }

  const placed = placedDaemons(entries);
  const backends = placed.flatMap(backendsOf);
  const nfs = desiredSpec(nfsKind, services);
  const nfsCount = nfs === null ? 0 : Math.max(nfs.count, nfs.targets.length);
  const hasTls = placed.some(
    ({ type, body }) => type === s3Kind.type && s3Kind.config.parse(body).tls !== undefined,
  );
  const s3 = desiredSpec(s3Kind, services);
  return {
    backends,
    s3: isFronted(s3Kind.type),
    ranks: servesNfs ? nfsRanks(new Set(backends.flatMap(({ rank }) => rank ?? [])), nfsCount) : [],
    // Only the common certificate is used, because a gateway's own certificate may not cover the virtual IP.
    certificate: hasTls && s3 !== null ? (commonCertificate(s3) ?? null) : null,
  };
}
