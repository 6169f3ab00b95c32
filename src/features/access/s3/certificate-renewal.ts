import { X509Certificate } from "node:crypto";
import type { CertificatePair } from "../../../control/services/given-certificate.ts";
import { MicrocephError, messageOf } from "../../../errors/microceph-error.ts";
import { type Condition, defineCondition } from "../../../health/condition.ts";
import { run, say } from "../../../health/text.ts";
import type { Call } from "../../../node/call.ts";
import type { MemberContext } from "../../../node/member/member-context.ts";
import { majorityTime } from "../../../node/member/voting/voter-clocks.ts";
import type { NodeContext, Resident } from "../../../node/node-context.ts";
import { hostsOf, specOf } from "../../../node/services/placed-report.ts";
import { putSpec } from "../../../node/services/placed-services.ts";
import { covers } from "../../cluster/certificates/authority.ts";
import { Certificates } from "../../cluster/certificates/certificates.ts";
import {
  authorityIn,
  issueGatewayCertificate,
  needsRenewal,
  unlistedHosts,
} from "../../cluster/certificates/gateway-certificate.ts";
import { readCertificate, storeCertificatePair } from "../../cluster/certificates/gateway-store.ts";
import { allHostsOf, sharedHostsOf } from "../../cluster/host-names/hosts.ts";
import { s3Kind } from "./kind.ts";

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

/** A certificate for the gateways from the cluster's authority, which is created if necessary. Throws USAGE. */
export async function newClusterCertificate(
  call: Pick<Call, "cluster" | "daemon">,
): Promise<CertificatePair> {
  const authority = await call.daemon.resident(Certificates).ensureAuthority(call.cluster);
  // The certificate lists all members, so that a gateway can move without a new one.
  const hosts = allHostsOf(call.cluster);
  if (hosts.some((host) => covers(authority, host)))
    return issueGatewayCertificate(hosts, authority, call.daemon.now());
  throw new MicrocephError(
    "USAGE",
    `the cluster's certificate authority does not cover ${hosts.join(", ")}`,
    {
      hint: "Run `microceph certificate authority --replace` first.",
    },
  );
}

/** The leader keeps the gateways' certificate current if it comes from the cluster's authority. */
export class CertificateRenewal implements Resident {
  readonly #node: NodeContext;
  readonly #stopped = new AbortController();
  /** The gateways' common certificate. `ours` is null if it is the operator's. */
  #known:
    | {
        readonly digest: string;
        readonly ours: { readonly chain: string; readonly leaf: X509Certificate } | null;
      }
    | undefined;
  #isRunning = false;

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

  async follow(): Promise<void> {
    const { cluster, log } = this.#node;
    if (cluster === null || this.#isRunning) return;
    this.#isRunning = true;
    try {
      await this.#renew(cluster);
    } catch (error) {
      log.warn({ error: messageOf(error) }, "could not check or renew the certificate of the S3 gateways");
    } finally {
      this.#isRunning = false;
    }
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
  }

  async #renew(cluster: MemberContext): Promise<void> {
    const digest = digestOf(cluster);
    const ceph = cluster.deps.cephNode.commands;
    if (digest === undefined || ceph === null || !cluster.cephView.answers) return;
    const call = { deadlineMs: callTimeoutMs, signal: this.#stopped.signal };
    if (this.#known?.digest !== digest) {
      const chain = (await readCertificate(ceph, digest, call))?.certificate;
      const isOurs = chain !== undefined && authorityIn(chain) !== null;
      this.#known = { digest, ours: isOurs ? { chain, leaf: new X509Certificate(chain) } : null };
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
    const now = await majorityTime(cluster, call.signal);
    if (now === null || !isDueAt(now)) return;
    const pair = await issueGatewayCertificate(allHostsOf(cluster), authority, now);
    const certificate = await storeCertificatePair(ceph, pair, call);
    // The operator may have changed the service meanwhile.
    const spec = specOf(cluster, s3Kind);
    if (spec?.tls?.certificate !== digest) return;
    putSpec(cluster, s3Kind, { ...spec, tls: { ...spec.tls, certificate } });
  }
}

function digestOf(cluster: MemberContext): string | undefined {
  return specOf(cluster, s3Kind)?.tls?.certificate;
}
