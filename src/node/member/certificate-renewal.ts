import type { Logger } from "pino";
import { z } from "zod";
import { messageOf } from "../../errors/microceph-error.ts";
import type { PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import {
  certificateMs,
  hasEnded,
  type MemberCertificate,
  signerOf,
} from "../../mesh/identity/certificate.ts";

export interface CertificateRenewalDeps {
  /** This member's certificate; null while it has none. */
  readonly own: () => MemberCertificate | null;
  /** Public key that proves membership now. */
  readonly keyInUse: () => string;
  /** Voters within reach: each can sign. */
  readonly voters: () => readonly PeerId[];
  readonly ask: (voter: PeerId, signal: AbortSignal) => Promise<Json>;
  readonly renewed: (certificate: unknown) => void;
  /** The time of day: the end of a certificate is one that others compare with theirs. */
  readonly now: () => number;
  readonly log: Logger;
}

const checkIntervalMs = 60_000;
/** Milliseconds until a member whose certificate has ended asks again: it can claim no node before. */
const expiredRetryMs = 2_000;
const replySchema = z.object({ certificate: z.unknown() });

/** Whether a certificate has no end, or ends soon, or was made by a key that others than the voters may have. */
export function isRenewalDue(certificate: MemberCertificate, keyInUse: string, now: number): boolean {
  const { until } = certificate;
  return until === undefined || until - now < certificateMs / 2 || signerOf(certificate) !== keyInUse;
}

/** Keeps this member's certificate good. Without a voter that can do it the former one is shown, and asked about again. */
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
    // Another one each time: a voter of the release before does not know the question.
    const voter = able[this.#turn++ % able.length];
    if (voter === undefined) return;
    this.#renewing = this.#renew(voter).finally(() => {
      this.#renewing = null;
    });
  }

  #wait(): void {
    const { own, now } = this.#deps;
    const certificate = own();
    const hasNone = certificate !== null && hasEnded(certificate, now());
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
