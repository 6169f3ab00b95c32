import { randomBytes } from "node:crypto";
import { hostLabel } from "#features/cluster/host-names/names.ts";
import { isIpAddress } from "#ids/address.ts";
import { type Subnet, subnetContains, subnetOf } from "#mesh/membership/cidr.ts";
import { nextVersion } from "#state/secret-store/merging.ts";
import type { Replica } from "#state/secret-store/replica.ts";
import { isNotYetValid, validityOf } from "./expiry.ts";
import { issueAuthority, reissueAuthority, selfSignedName } from "./issue.ts";
import type { Authority, CertificateState } from "./state.ts";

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
  const names = [...new Set(scope.hosts.filter((host) => !isIpAddress(host)))];
  const id = randomBytes(4).toString("hex");
  const constraints = {
    names: names.length > 0 ? names : [noName],
    networks: subnets(networks.length > 0 ? networks : [noNetwork]).map(({ text }) => text),
  };
  const pair = await issueAuthority(`${selfSignedName} authority ${id}`, constraints, now);
  // One version is left out, so that this authority also replaces a copy that another member is backdating now.
  const version = nextVersion(previous && { version: previous.version + 1 }, now);
  return { ...pair, id, version, names, networks };
}

/**
 * Makes an authority valid that an earlier version created while the clock was ahead. This happens at most once. The
 * name, the key and the expiry are kept, so devices that trust the authority lose nothing if today's clock is wrong.
 */
export async function backdateAuthority(
  replica: Pick<Replica<CertificateState>, "state" | "note">,
  now: number,
): Promise<void> {
  const { authority } = replica.state;
  if (authority === null || !isNotYetValid(validityOf(authority.certificate), now)) return;
  const certificate = await reissueAuthority(authority);
  // Another member may have backdated or replaced the authority meanwhile.
  if (replica.state.authority?.version !== authority.version) return;
  void replica.note({ authority: { ...authority, certificate, version: authority.version + 1 } });
}

/**
 * Whether an authority may be created for this name of a member. A constraint also permits every name below it, so an
 * authority for a member named `dev` or `example.org` could vouch for other hosts. Only an internationalised top-level
 * domain has a digit or a hyphen.
 */
export function isSafeConstraint(name: string): boolean {
  if (!isHostName(name)) return false;
  const { length } = name.split(".");
  if (length === 1) return /[\d-]/.test(name) && !name.startsWith("xn--");
  return length > 2 || /\.(?:local|lan|home|internal)$/.test(name);
}

/** Some clients reject a whole certificate because of one malformed name. */
function isHostName(name: string): boolean {
  return name.split(".").every((label) => hostLabel.safeParse(label).success) && /[a-z][^.]*$/.test(name);
}

/** Whether the authority's constraints permit a certificate for this DNS name, wildcard or IP address. */
export function permits(authority: Pick<Authority, "names" | "networks">, host: string): boolean {
  if (covers(authority, host)) return true;
  return isHostName(host.replace(/^\*\./, "")) && authority.names.some((name) => host.endsWith(`.${name}`));
}

/**
 * Like `permits`, but without subdomains. This rule decides when to replace a certificate, in 0.4.0 too. If
 * the rule differed between versions, the members would keep replacing each other's certificates.
 */
export function covers({ names, networks }: Pick<Authority, "names" | "networks">, host: string): boolean {
  return names.includes(host) || subnets(networks).some((one) => subnetContains(one, host));
}

function subnets(cidrs: readonly string[]): Subnet[] {
  return cidrs.flatMap((cidr) => subnetOf(cidr.trim()) ?? []);
}
