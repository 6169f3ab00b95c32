import { X509Certificate } from "node:crypto";
import type { KnowsAddresses, KnowsMembers, KnowsServices } from "../../../node/member/member-roles.ts";
import type { Replica } from "../../../state/secret-store/replica.ts";
import type { Authority } from "../../admin/accounts/state.ts";
import type { AuthorityReport } from "../../admin/page-server/contract.ts";
import { memberAddresses, sharedHostsOf } from "../../admin/page-server/page-addresses.ts";
import { covers, createAuthority } from "./authority.ts";

type Member = KnowsMembers & KnowsServices & KnowsAddresses;

export interface AuthorityDeps {
  readonly member: Member;
  readonly replica: Pick<Replica, "current" | "change">;
  /** The networks of this node's interfaces, in CIDR notation. */
  readonly ownNetworks: readonly string[];
  /** Ceph's public network may not be the one that people browse from, so all of these are covered too. */
  readonly ownAddresses: readonly string[];
  readonly now: number;
}

export function authorityReport(authority: Authority, member: Member): AuthorityReport {
  const { certificate, names, networks } = authority;
  const { fingerprint256, validTo } = new X509Certificate(certificate);
  return {
    certificate,
    sha256: fingerprint256,
    expires_at: new Date(validTo).toISOString(),
    names,
    networks,
    uncovered: hostsOf(member).filter((host) => !covers(authority, host)),
  };
}

/** Returns the existing authority unless `replace` is set. */
export async function ensureAuthority(replace: boolean, deps: AuthorityDeps): Promise<Authority> {
  const { member, replica, ownNetworks, ownAddresses, now } = deps;
  const previous = (await replica.current()).authority;
  if (previous !== null && !replace) return previous;
  const scope = {
    hosts: [...hostsOf(member), ...ownAddresses],
    networks: [...ownNetworks, ...(member.publicNetwork()?.split(",") ?? [])],
  };
  const authority = createAuthority(scope, previous, now);
  await replica.change({ authority });
  return authority;
}

function hostsOf(member: Member): string[] {
  return [...sharedHostsOf(member), ...memberAddresses(member).map(({ address }) => address)];
}
