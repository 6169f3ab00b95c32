import { X509Certificate } from "node:crypto";
import type { CallOptions } from "#ceph/command/commands.ts";
import { Exclusive } from "#ceph/disks/exclusive.ts";
import type { CertificatePair } from "#control/services/given-certificate.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { covers, permits } from "#features/cluster/certificates/authority.ts";
import { Certificates } from "#features/cluster/certificates/certificates.ts";
import { earliestRealTime } from "#features/cluster/certificates/expiry.ts";
import {
  authorityIn,
  isOutdated,
  issueGatewayCertificate,
  needsRenewal,
  unlistedHosts,
} from "#features/cluster/certificates/gateway-certificate.ts";
import { readCertificate, storeCertificatePair } from "#features/cluster/certificates/gateway-store.ts";
import type { Authority } from "#features/cluster/certificates/state.ts";
import { allHostsOf, memberHostNames, sharedHostsOf } from "#features/cluster/host-names/hosts.ts";
import { lanNameOf } from "#features/cluster/host-names/spec.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { mayRun, run, say } from "#health/text.ts";
import type { Call } from "#node/call.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { majorityTime } from "#node/member/voting/voter-clocks.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { hostsOf, specOf } from "#node/services/placed-report.ts";
import { putSpec } from "#node/services/placed-services.ts";
import { s3Kind } from "./kind.ts";
import { withCommon } from "./listeners.ts";
import { loopback } from "./radosgw.ts";
import { clusterPorts, commonCertificate } from "./spec.ts";

const incomplete = defineCondition<readonly string[]>({
  code: "CERTIFICATE_INCOMPLETE",
  severity: "warning",
  problem: (hosts) =>
    say`S3 clients reject the gateways' certificate at ${hosts.join(", ")}, which the cluster's certificate authority does not cover`,
  advice: say`To create a new authority, whose certificate every client must then install, ${run("replaceAuthority")}`,
});

const callTimeoutMs = 20_000;

/** The names and addresses at which clients reach a gateway now. */
function servedHosts(cluster: MemberContext): string[] {
  const addresses = hostsOf(cluster, s3Kind).flatMap((peer) => cluster.publicAddress(peer) ?? []);
  return [...sharedHostsOf(cluster), ...addresses];
}

/** The names whose absence is no reason to restart the gateways unasked. Released members list none of them. */
function furtherNames(cluster: MemberContext, authority: Authority): string[] {
  const { domain } = lanNameOf(cluster);
  const domains = domain === null ? [] : [domain, `*.${domain}`];
  return [...domains, ...memberHostNames(cluster), "localhost"].filter((name) => permits(authority, name));
}

/** The certificate lists all members and all of the authority's names, so that a gateway can move and a former name can return without a restart. */
function issueFor(cluster: MemberContext, authority: Authority, now: number): Promise<CertificatePair> {
  const hosts = [...allHostsOf(cluster), ...authority.names, ...furtherNames(cluster, authority), loopback];
  return issueGatewayCertificate(hosts, authority, now);
}

/** A certificate for the gateways from the cluster's authority, which is created if necessary. Throws USAGE. */
export async function newClusterCertificate(
  call: Pick<Call, "cluster" | "daemon">,
): Promise<CertificatePair> {
  const authority = await call.daemon
    .resident(Certificates)
    .ensureAuthority(call.cluster, { forGateways: true });
  const hosts = allHostsOf(call.cluster);
  if (hosts.some((host) => covers(authority, host)))
    return issueFor(call.cluster, authority, call.daemon.now());
  throw new MicrocephError(
    "USAGE",
    `the cluster's certificate authority does not cover ${hosts.join(", ")}`,
    {
      hint: say`${mayRun("replaceAuthority")} first`,
    },
  );
}

interface IssuedCertificate {
  readonly digest: string;
  readonly chain: string;
  readonly leaf: X509Certificate;
}

const turn = "renewal";

/** The leader keeps the gateways' certificate current if it comes from the cluster's authority. */
export class CertificateRenewal implements Resident {
  readonly #node: NodeContext;
  readonly #stopped = new AbortController();
  /** The gateways' common certificate. `ours` is null if it is the operator's. */
  #known:
    | {
        readonly digest: string;
        readonly ours: IssuedCertificate | null;
      }
    | undefined;
  readonly #turns = new Exclusive();
  readonly #call: CallOptions = { deadlineMs: callTimeoutMs, signal: this.#stopped.signal };

  constructor(node: NodeContext) {
    this.#node = node;
  }

  conditions(): Condition[] {
    const { cluster } = this.#node;
    const { authority } = this.#node.resident(Certificates).replica.state;
    const known = this.#known;
    if (cluster === null || !known?.ours || known.digest !== digestOf(cluster)) return [];
    const lacking = unlistedHosts(known.ours.leaf, servedHosts(cluster)).filter(
      (host) => authority === null || !covers(authority, host),
    );
    return lacking.length === 0 ? [] : [incomplete.raise(lacking)];
  }

  /** What the operator can do about names that a gateway's certificate lacks. */
  adviceFor(names: readonly string[]): string {
    const { cluster } = this.#node;
    const { authority } = this.#node.resident(Certificates).replica.state;
    if (!this.#known?.ours || authority === null || (cluster && specOf(cluster, s3Kind)?.certificates))
      return "to replace the certificate, run: microceph certificate set rgw --ssl-certificate FILE --ssl-private-key FILE";
    return names.every((name) => permits(authority, name))
      ? "to renew the certificate, which restarts the gateways, run: microceph enable rgw --https"
      : "to create a new certificate authority, whose certificate every client must then install, run: microceph certificate authority --replace";
  }

  async follow(): Promise<void> {
    const { cluster, log } = this.#node;
    if (cluster === null || this.#turns.isHeld(turn)) return;
    try {
      await this.#turns.run([turn], () => this.#renew(cluster));
    } catch (error) {
      log.warn({ error: messageOf(error) }, "could not check or renew the certificate of the S3 gateways");
    }
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
  }

  /**
   * The state of the gateways' common certificate. The leader replaces an `outdated` certificate by itself. An
   * `incomplete` certificate lacks optional names, and stays until a command calls `complete()`.
   * `unmanaged` means that the gateways have the operator's certificate, or none.
   */
  stateOf(cluster: MemberContext): "unmanaged" | "unknown" | "outdated" | "incomplete" | "current" {
    const digest = digestOf(cluster);
    const { isCurrent, state } = this.#node.resident(Certificates).replica;
    const { authority } = state;
    if (digest === undefined || authority === null) return "unmanaged";
    if (this.#known?.digest !== digest || !isCurrent) return "unknown";
    const leaf = this.#known.ours?.leaf;
    if (leaf === undefined) return "unmanaged";
    if (isOutdated(leaf, servedHosts(cluster), authority)) return "outdated";
    return unlistedHosts(leaf, furtherNames(cluster, authority)).length > 0 ? "incomplete" : "current";
  }

  /** Replaces an incomplete certificate. Any member may do that, because no leader replaces such a certificate. */
  complete(cluster: MemberContext): Promise<void> {
    return this.#turns.run([turn], async () => {
      const now = await majorityTime(cluster, this.#stopped.signal);
      const { authority } = this.#node.resident(Certificates).replica.state;
      const ours = this.#known?.ours;
      if (!ours || authority === null || this.stateOf(cluster) !== "incomplete") return;
      // A clock that was reset would issue an expired certificate.
      if (now !== null && now >= earliestRealTime) await this.#replace(cluster, ours, authority, now);
    });
  }

  async #renew(cluster: MemberContext): Promise<void> {
    const digest = digestOf(cluster);
    const ceph = cluster.deps.cephNode.commands;
    if (digest === undefined || ceph === null || !cluster.cephView.answers) return;
    if (this.#known?.digest !== digest) {
      const chain = (await readCertificate(ceph, digest, this.#call))?.certificate;
      const isOurs = chain !== undefined && authorityIn(chain) !== null;
      this.#known = { digest, ours: isOurs ? { digest, chain, leaf: new X509Certificate(chain) } : null };
    }
    const { ours } = this.#known;
    const { ok, holder } = cluster.quorum.report();
    const { isCurrent, state } = this.#node.resident(Certificates).replica;
    const { authority } = state;
    if (ours === null || !ok || holder !== cluster.self || !isCurrent || authority === null) return;
    const isDueAt = (time: number): boolean =>
      needsRenewal(ours.chain, servedHosts(cluster), authority, time);
    if (!isDueAt(this.#node.now())) return;
    // If only the leader's clock is wrong, a certificate with its date would lock every client out.
    const now = await majorityTime(cluster, this.#stopped.signal);
    if (now !== null && isDueAt(now)) await this.#replace(cluster, ours, authority, now);
  }

  async #replace(
    cluster: MemberContext,
    { digest }: IssuedCertificate,
    authority: Authority,
    now: number,
  ): Promise<void> {
    const pair = await issueFor(cluster, authority, now);
    const certificate = await storeCertificatePair(commandsOf(cluster), pair, this.#call);
    // The operator may have changed the service meanwhile.
    const spec = specOf(cluster, s3Kind);
    if (spec === null || commonCertificate(spec) !== digest) return;
    putSpec(cluster, s3Kind, withCommon(spec, clusterPorts(spec), certificate));
  }
}

function digestOf(cluster: MemberContext): string | undefined {
  const spec = specOf(cluster, s3Kind);
  return spec === null ? undefined : commonCertificate(spec);
}
