// What a placement policy says about S3 gateways, and how the deployed gateways differ from that.

import { kinds } from "#control/decisions.ts";
import { type CertificatePair, givenPair, parseCertificate } from "#control/services/given-certificate.ts";
import { deployedDaemons } from "#control/services/placed-daemons.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { defaultPort, defaultTlsPort, type GatewayConfig } from "#features/access/s3/spec.ts";
import type { PeerId } from "#ids/ids.ts";
import { fieldsOf } from "#ids/json.ts";
import { type NamedMember, namedMembers } from "#node/member/cluster-report.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import type { GatewayRole, PlacementPolicy, PlacementStatus, PolicyRequest } from "./contract.ts";

type Frontend = NonNullable<PlacementStatus["observed"][number]["rgw_frontend"]>;

/**
 * Separates a request into the policy, whose gateways have their effective ports, and the parsed certificates by the
 * members' names in the policy. Throws USAGE.
 */
export function splitRequest(
  { members, ...rest }: PolicyRequest,
  now: number,
): { readonly policy: PlacementPolicy; readonly pairs: ReadonlyMap<string, CertificatePair> } {
  const pairs = new Map<string, CertificatePair>();
  if (members == null) return { policy: { ...rest, ...(members === null && { members }) }, pairs };
  const entries = Object.entries(members).map(([name, { rgw, ...roles }]) => {
    if (rgw == null) return [name, roles];
    if (!rgw.enabled) return [name, { ...roles, rgw: { enabled: false } }];
    const invalid = (problem: string) => new MicrocephError("USAGE", `the S3 gateway of ${name} ${problem}`);
    if (rgw.ssl == null) throw invalid("needs the field `ssl`, which says whether it serves HTTPS");
    const pair = givenPair({
      ssl_certificate: rgw.ssl_certificate || undefined,
      ssl_private_key: rgw.ssl_private_key || undefined,
    });
    if (pair !== null && !rgw.ssl) throw invalid("has a certificate, which needs `ssl: true`");
    const ports = rgw.ssl
      ? { ...(rgw.port ? { port: rgw.port } : {}), ssl_port: rgw.ssl_port || defaultTlsPort }
      : { port: rgw.port || defaultPort };
    if ("ssl_port" in ports && ports.port === ports.ssl_port)
      throw invalid(`cannot use port ${ports.port} for both HTTP and HTTPS`);
    if (pair !== null) pairs.set(name, parseCertificate(pair, now));
    return [name, { ...roles, rgw: { enabled: true, ssl: rgw.ssl, ...ports } }];
  });
  return { policy: { ...rest, members: Object.fromEntries(entries) }, pairs };
}

export interface MemberRole extends NamedMember {
  /** The name by which the policy refers to the member. */
  readonly key: string;
  readonly role: GatewayRole;
}

/** The members whose S3 gateway the policy describes, in the order of their names. */
export function gatewayRoles(cluster: KnowsMembers, policy: PlacementPolicy | undefined): MemberRole[] {
  const members = policy?.members ?? {};
  return namedMembers(cluster)
    .sort((a, b) => (a.name < b.name ? -1 : 1))
    .flatMap((member) => {
      const key = Object.hasOwn(members, member.name) ? member.name : member.handle;
      const role = members[key]?.rgw;
      return role == null ? [] : { ...member, key, role };
    });
}

function frontendOf({ port, tls }: GatewayConfig): Frontend {
  return { ...(port !== null && { port }), ...(tls && { ssl_port: tls.port }), ssl: tls !== undefined };
}

/** The ports of each member's gateway, from its last deployment that has finished. */
export function frontendsOf(cluster: KnowsMembers): Map<PeerId, Frontend> {
  const deployed = deployedDaemons(
    s3Kind,
    cluster.journal.entries().filter(({ state }) => state !== "open"),
  );
  return new Map(
    namedMembers(cluster).flatMap(({ id, handle }) =>
      deployed.filter((one) => one.handle === handle).map(({ config }) => [id, frontendOf(config)] as const),
    ),
  );
}

/** Why the member refused its last deployment of an S3 gateway, if that was opened after the revision `after`. */
export function lastRefusal(cluster: KnowsMembers, peer: PeerId, after = 0): string | undefined {
  const last = cluster.journal
    .entries()
    .findLast(
      ({ kind, agent, body }) =>
        kind === kinds.daemon && agent === peer && fieldsOf(body).type === s3Kind.type,
    );
  return last?.state === "abandoned" && last.openedNumber.revision > after ? last.reason : undefined;
}

export const offlineCause = "the member is offline";

/** MicroCeph's clients search the refusal for this beginning. */
export const additionFailure = (name: string, cause: string): string => `enabling RGW on ${name}: ${cause}`;

/** A sentence for each member whose gateway is not what the policy asks for. */
export function gatewayDifferences(cluster: KnowsMembers, policy: PlacementPolicy | undefined): string[] {
  const frontends = frontendsOf(cluster);
  return gatewayRoles(cluster, policy).flatMap(({ id, name, alive, role }) => {
    const frontend = frontends.get(id);
    if (!role.enabled)
      return frontend === undefined ? [] : `disabling RGW on ${name}: the gateway has not been removed`;
    if (!alive) return additionFailure(name, offlineCause);
    if (frontend !== undefined && frontend.port === role.port && frontend.ssl_port === role.ssl_port)
      return [];
    return additionFailure(name, lastRefusal(cluster, id) ?? "no gateway runs with the policy's settings");
  });
}
