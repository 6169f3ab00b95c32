import { randomBytes } from "node:crypto";
import { isIpAddress } from "../../../ids/address.ts";
import { type Subnet, subnetContains, subnetOf } from "../../../mesh/membership/cidr.ts";
import { nextVersion } from "../../../state/secret-store/merging.ts";
import { issueAuthority, selfSignedName } from "./issue.ts";
import type { Authority } from "./state.ts";

/** A wider network is not a LAN, and an authority for it could vouch for other people's hosts. */
const shortestPrefix = { 4: 8, 6: 48 } as const;
/** RFC 6761 reserves this name, so permitting it permits nothing. */
const noName = "invalid";
const noNetwork = "127.0.0.1/32";

export interface AuthorityScope {
  /** The DNS names and IP addresses at which the cluster is reached now. */
  readonly hosts: readonly string[];
  /** Networks in CIDR notation. Those that contain a host are permitted whole, for later members and virtual IPs. */
  readonly networks: readonly string[];
}

export async function createAuthority(
  scope: AuthorityScope,
  previous: Authority | null,
  now: number,
): Promise<Authority> {
  const local = subnets(scope.networks).filter(({ family, prefix }) => prefix >= shortestPrefix[family]);
  const networkOf = (address: string): string =>
    local.find((one) => subnetContains(one, address))?.text ??
    `${address}/${address.includes(":") ? 128 : 32}`;
  const networks = [...new Set(scope.hosts.filter(isIpAddress).map(networkOf))];
  const names = scope.hosts.filter((host) => !isIpAddress(host));
  const id = randomBytes(4).toString("hex");
  const constraints = {
    names: names.length > 0 ? names : [noName],
    networks: subnets(networks.length > 0 ? networks : [noNetwork]).map(({ text }) => text),
  };
  const pair = await issueAuthority(`${selfSignedName} authority ${id}`, constraints, now);
  return { ...pair, id, version: nextVersion(previous, now), names, networks };
}

/** Whether the authority's name constraints permit a certificate for this DNS name or IP address. */
export function covers({ names, networks }: Pick<Authority, "names" | "networks">, host: string): boolean {
  return names.includes(host) || subnets(networks).some((one) => subnetContains(one, host));
}

function subnets(cidrs: readonly string[]): Subnet[] {
  return cidrs.flatMap((cidr) => subnetOf(cidr.trim()) ?? []);
}
