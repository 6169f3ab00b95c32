import type { Logger } from "pino";
import { z } from "zod";
import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import {
  certificateLifetimeMs,
  hasExpired,
  type MemberCertificate,
  signerOf,
} from "#mesh/identity/certificate.ts";

export interface CertificateRenewalDeps {
  /** This member's certificate; null if it has none. */
  readonly own: () => MemberCertificate | null;
  /** The cluster's current public key, against which certificates are verified. */
  readonly keyInUse: () => string;
  /** The reachable voters. Any of them can sign a certificate. */
  readonly voters: () => readonly PeerId[];
  readonly ask: (voter: PeerId, signal: AbortSignal) => Promise<Json>;
  readonly renewed: (certificate: unknown) => void;
  /** The wall clock, because other nodes compare a certificate's expiry with their own wall clocks. */
  readonly now: () => number;
  readonly log: Logger;
}

const checkIntervalMs = 60_000;
/**
 * How often a member retries the renewal once its membership certificate has expired. The interval is short, because a
 * member without a valid certificate cannot invite (claim) fresh nodes.
 */
const expiredRetryMs = 2_000;
const replySchema = z.object({ certificate: z.unknown() });

/**
 * Whether a certificate has no expiry, has used up half of its lifetime, or was signed by a key that has since
 * been replaced.
 */
export function isRenewalDue(certificate: MemberCertificate, keyInUse: string, now: number): boolean {
  const { until } = certificate;
  return until === undefined || until - now < certificateLifetimeMs / 2 || signerOf(certificate) !== keyInUse;
}

/**
 * Renews this member's certificate in time. While no voter can renew it, the member keeps the old certificate
 * and retries.
 */
export class CertificateRenewal {
  readonly #deps: CertificateRenewalDeps;
  #timer: NodeJS.Timeout | undefined;
  #stop = new AbortController();
  #renewing: Promise<void> | null = null;
  #turn = 0;

  constructor(deps: CertificateRenewalDeps) {
    this.#deps = deps;
  }

  start(): void {
    this.#stop = new AbortController();
    this.check();
    this.#wait();
  }

  async stop(): Promise<void> {
    clearTimeout(this.#timer);
    this.#stop.abort();
    await this.#renewing;
  }

  check(): void {
    const { own, keyInUse, now, voters } = this.#deps;
    const certificate = own();
    if (this.#renewing !== null || this.#stop.signal.aborted || certificate === null) return;
    if (!isRenewalDue(certificate, keyInUse(), now())) return;
    const able = voters();
    // Ask a different voter on each attempt, so that one failing voter does not block the renewal.
    const voter = able[this.#turn++ % able.length];
    if (voter === undefined) return;
    this.#renewing = this.#renew(voter).finally(() => {
      this.#renewing = null;
    });
  }

  #wait(): void {
    const { own, now } = this.#deps;
    const certificate = own();
    const hasNone = certificate !== null && hasExpired(certificate, now());
    this.#timer = setTimeout(
      () => {
        this.check();
        this.#wait();
      },
      hasNone ? expiredRetryMs : checkIntervalMs,
    );
    this.#timer.unref();
  }

  async #renew(voter: PeerId): Promise<void> {
    const { ask, renewed, log } = this.#deps;
    try {
      renewed(replySchema.parse(await ask(voter, this.#stop.signal)).certificate);
      log.debug({ voter }, "certificate renewed");
    } catch (error) {
      log.debug({ voter, error: messageOf(error) }, "could not renew this node's membership certificate yet");
    }
  }
}
