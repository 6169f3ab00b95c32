import { X509Certificate } from "node:crypto";
import { deployedDaemons } from "#control/services/placed-daemons.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { nearExpiry, type Validity, validityOf } from "#features/cluster/certificates/expiry.ts";
import { unlistedHosts } from "#features/cluster/certificates/gateway-certificate.ts";
import { readCertificate } from "#features/cluster/certificates/gateway-store.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { run, say } from "#health/text.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { s3Kind } from "./kind.ts";

const expires = defineCondition<{ hosts: readonly string[]; day: string; hasExpired: boolean }>({
  code: "CERTIFICATE_EXPIRES",
  severity: ({ hasExpired }) => (hasExpired ? "error" : "warning"),
  problem: ({ hosts, day, hasExpired }) =>
    say`the TLS certificate of the S3 gateway on ${hosts.join(", ")} ${hasExpired ? `expired on ${day}, so clients refuse to connect` : `expires on ${day}`}`,
  advice: say`to renew it, ${run("setGatewayCertificate")}`,
});

const callTimeoutMs = 10_000;

export function expiryCondition(validity: Validity, hosts: readonly string[], now: number): Condition[] {
  const expiry = nearExpiry(validity, now);
  return expiry === null ? [] : [expires.raise({ ...expiry, hosts })];
}

/** Knows when the certificates of the deployed gateways expire. Each is read from the monitors once. */
export class CertificateExpiry implements Resident {
  readonly #node: Pick<NodeContext, "cluster" | "log" | "now">;
  /** By digest; null if the monitors do not have the certificate. */
  readonly #certificates = new Map<string, X509Certificate | null>();
  readonly #stopped = new AbortController();

  constructor(node: Pick<NodeContext, "cluster" | "log" | "now">) {
    this.#node = node;
  }

  conditions(): Condition[] {
    return [...this.#hostsByDigest()].flatMap(([digest, hosts]) => {
      const leaf = this.#certificates.get(digest);
      if (!leaf) return [];
      return expiryCondition(validityOf(leaf), hosts, this.#node.now());
    });
  }

  /** The host names, which may be wildcards, that the certificate of some gateway is known not to cover. */
  uncovered(names: readonly string[]): string[] {
    const leaves = [...this.#hostsByDigest().keys()].flatMap(
      (digest) => this.#certificates.get(digest) ?? [],
    );
    return [...new Set(leaves.flatMap((leaf) => unlistedHosts(leaf, names)))];
  }

  async follow(): Promise<void> {
    const { cluster, log } = this.#node;
    const ceph = cluster?.cephView.answers ? cluster.deps.cephNode.commands : null;
    if (ceph === null) return;
    try {
      for (const digest of this.#hostsByDigest().keys()) {
        if (this.#certificates.has(digest)) continue;
        const call = { deadlineMs: callTimeoutMs, signal: this.#stopped.signal };
        const pair = await readCertificate(ceph, digest, call);
        this.#certificates.set(digest, pair ? new X509Certificate(pair.certificate) : null);
      }
    } catch (error) {
      log.debug({ error: messageOf(error) }, "could not read the certificate of an S3 gateway");
    }
  }

  async stop(): Promise<void> {
    this.#stopped.abort();
  }

  #hostsByDigest(): Map<string, string[]> {
    const hosts = new Map<string, string[]>();
    for (const { handle, config } of deployedDaemons(s3Kind, this.#node.cluster?.journal.entries() ?? [])) {
      const digest = config.tls?.certificate;
      if (digest !== undefined) hosts.getOrInsert(digest, []).push(handle);
    }
    return hosts;
  }
}
