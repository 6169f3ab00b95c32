// Asks the DHCP server from this member, with the cluster's identity.

import { hash } from "node:crypto";
import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import { lanNameOf } from "#features/cluster/host-names/spec.ts";
import { canonicalAddress } from "#ids/address.ts";
import { isHostLocal } from "#mesh/membership/cidr.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { specOf } from "#node/services/placed-report.ts";
import { foreignDeviceAt } from "#node/services/reach.ts";
import { isInstalled } from "#process/is-installed.ts";
import { formatFor } from "#version/formats.ts";
import { isAddressInUse } from "./address-use.ts";
import { dhcpExchange } from "./dhcp-client.ts";
import { ingressKind } from "./kind.ts";
import { type LeaseFacts, nextOffer, noLease, obtainLease } from "./obtain-lease.ts";
import type { LeaseTerms } from "./spec.ts";

/** A form, the request that it sends and that request's job then share one probe, which takes seconds. */
const probeLifetimeMs = 60_000;
const probeTimeoutMs = 20_000;

export interface LeasedAddress {
  readonly vip: string;
  readonly prefix: number;
  readonly lease: LeaseTerms;
}

/** A locally administered unicast address. */
export function clusterMac(clusterId: string): string {
  const bytes = hash("sha256", `virtual IP of ${clusterId}`, "buffer").subarray(0, 5);
  return ["02", ...(bytes.toHex().match(/../g) ?? [])].join(":");
}

/** Throws NO_DHCP_LEASE. */
export async function leaseAddress(member: MemberContext, signal: AbortSignal): Promise<LeasedAddress> {
  const { address, prefix, seconds } = await obtainLease(leaseFacts(member, signal));
  return { vip: address, prefix, lease: { mac: macOf(member), seconds } };
}

const probes = new WeakMap<MemberContext, { readonly at: number; readonly answer: Promise<boolean> }>();

/** Whether the cluster could lease an address now. It leases none, and never throws. */
export function isLeaseOffered(member: MemberContext): Promise<boolean> {
  const now = member.deps.steadyNow();
  const last = probes.get(member);
  if (last !== undefined && now - last.at < probeLifetimeMs) return last.answer;
  if (formatOf(member) < formatFor.leasedVirtualIp) return Promise.resolve(false);
  const answer = Promise.try(() => nextOffer(leaseFacts(member, AbortSignal.timeout(probeTimeoutMs)))).then(
    () => true,
    (error: unknown) => {
      member.deps.log.info({ error: messageOf(error) }, "the cluster cannot lease a virtual IP");
      return false;
    },
  );
  probes.set(member, { at: now, answer });
  return answer;
}

function macOf(member: MemberContext): string {
  return specOf(member, ingressKind)?.lease?.mac ?? clusterMac(member.options.cluster.id);
}

function leaseFacts(member: MemberContext, signal: AbortSignal): LeaseFacts {
  const { paths, interfaceIn } = member.deps.cephNode.deps;
  const publicNetwork = member.publicNetwork();
  const own = member.publicAddress(member.self);
  const link = own === null || own.includes(":") ? null : interfaceIn(`${own}/32`);
  if (publicNetwork === null || isHostLocal(publicNetwork) || link === null)
    throw noLease("this member has no IPv4 address in Ceph's public network");
  if (!isInstalled("dhcpcd")) throw noLease("this member needs the package dhcpcd-base");
  const identity = { interface: link, mac: macOf(member), name: lanNameOf(member).label };
  const vip = specOf(member, ingressKind)?.vip;
  return {
    publicNetwork,
    hostAddresses: namedMembers(member).flatMap(({ id }) => member.addressesOf(id)),
    current:
      vip === undefined
        ? null
        : { address: canonicalAddress(vip), isTaken: foreignDeviceAt(member, vip) !== undefined },
    exchange: (mode, address) =>
      dhcpExchange(paths, identity, { mode, address }, signal).catch((error: unknown) => {
        throw isMicrocephError(error, "PROGRAM_FAILED") ? noLease(error.message) : error;
      }),
    isInUse: (address) => isAddressInUse(address, signal),
  };
}
