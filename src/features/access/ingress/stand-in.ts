// While clients cannot use the virtual IP, the cluster's name points to one member, whose haproxy also listens there.

import { listens } from "#ceph/daemons/listens.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { portsOf } from "#features/access/s3/spec.ts";
import { placedOn } from "#node/services/placed-report.ts";
import { type KnowsGateways, virtualIpState } from "#node/services/reach.ts";
import type { StandIn } from "./daemon-config.ts";

/**
 * Where this member's haproxy must listen besides the virtual IP. An S3 gateway that uses a port answers there itself.
 * @param current where haproxy listens already
 */
export async function standInOf(
  member: KnowsGateways,
  current: StandIn | undefined,
): Promise<StandIn | undefined> {
  const state = virtualIpState(member);
  if (state?.standIn?.id !== member.self) return undefined;
  const { address } = state.standIn;
  const gateway = placedOn(member, s3Kind).find(([{ id }]) => id === member.self)?.[1];
  const ports = state.ports.map(async (port) => {
    if (gateway !== undefined && portsOf(gateway.config).includes(port)) return [];
    const isOwn = current?.address === address && current.ports.includes(port);
    return isOwn || !(await listens({ host: address, port })) ? [port] : [];
  });
  return { address, ports: (await Promise.all(ports)).flat() };
}
