import { isMicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { MemberWork } from "#node/define-job.ts";
import { catchUpWithLeader } from "#node/member/ask-leader.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { PermitBody, PermitRecord, Scope } from "./contract.ts";
import { entriesOf, grantsToOthers, isRevoked } from "./entries.ts";
import { type BoundedCall, checkStop, type StopQuestion } from "./facts.ts";
import { type Obstacle, unknownObstacle } from "./judge.ts";
import { endedError, recordOnLeader } from "./record.ts";

export type Terms = Omit<StopQuestion, "scope" | "holder">;

/** A holder's access to one permit. All state is in the journal, so a holder that resumes creates this object again. */
export class Permit {
  readonly #cluster: MemberContext;
  readonly #body: PermitBody;
  /** True from the grant to the release, even if the entry was closed by someone else meanwhile. */
  #isReliedOn: boolean;

  constructor(cluster: MemberContext, body: PermitBody) {
    this.#cluster = cluster;
    this.#body = body;
    this.#isReliedOn = this.isHeld;
  }

  get isHeld(): boolean {
    return entriesOf(this.#cluster, this.#body).some(({ handed }) => handed);
  }

  /**
   * Checks the current facts, also if the permit is already held. If there is no obstacle, the permit is held
   * afterwards. Throws CANCELLED if the owner has revoked it, and the errors of Ceph and of `askLeader`.
   */
  async request(terms: Terms, call: BoundedCall): Promise<readonly Obstacle[]> {
    const { holder, scope } = this.#body;
    const check = async (): Promise<readonly Obstacle[] | null> => {
      const { obstacles } = await checkStop(this.#cluster, { ...terms, holder, scope, isFinal: true }, call);
      return obstacles.length > 0 ? obstacles : null;
    };
    return (await this.requestUnless(check, call.signal)) ?? [];
  }

  /**
   * Like `request`, for an erasure. `check` must count the other permits, and read them before it asks Ceph. Returns the
   * check's objection, or null if the permit is held.
   */
  async requestUnless<T>(check: () => Promise<T | null>, signal: AbortSignal): Promise<T | null> {
    const cluster = this.#cluster;
    const { holder } = this.#body;
    for (;;) {
      signal.throwIfAborted();
      if (canRecord(cluster)) await catchUpWithLeader(cluster, signal);
      if (isRevoked(cluster, holder)) throw endedError(this.#body);
      const knownGrants = grantsToOthers(cluster, holder);
      const objection = await check();
      if (objection !== null) return objection;
      try {
        await this.#record({ event: "grant", knownGrants }, signal);
        this.#isReliedOn = this.isHeld;
        return null;
      } catch (error) {
        if (!isMicrocephError(error, "STALE_DECISION")) throw error;
        await cluster.deps.events.next(signal, 200);
      }
    }
  }

  /** Like `request`, but an unanswered question is an obstacle like any other. Throws CANCELLED. */
  async attempt(terms: Terms, call: BoundedCall): Promise<readonly Obstacle[]> {
    try {
      return await this.request(terms, call);
    } catch (error) {
      if (call.signal.aborted || isRevoked(this.#cluster, this.#body.holder)) throw error;
      return [unknownObstacle(messageOf(error))];
    }
  }

  /** Shows the holder as waiting. A permit that it holds is released first, so two holders never wait for each other. */
  async queue(signal: AbortSignal): Promise<void> {
    if (this.isHeld) await this.release(signal);
    if (entriesOf(this.#cluster, this.#body).length === 0) await this.#tryToRecord("wait", signal);
  }

  /** Call this right before a destructive step. Throws CANCELLED if the permit has ended. */
  async confirm(signal: AbortSignal): Promise<void> {
    if (isRevoked(this.#cluster, this.#body.holder)) throw endedError(this.#body);
    if (this.#isReliedOn) await this.#record({ event: "confirm" }, signal);
  }

  /** Does nothing while the daemon stops, because the holder will resume. `release-unused.ts` makes up for a failure. */
  async release(signal: AbortSignal): Promise<void> {
    this.#isReliedOn = false;
    if (!signal.aborted && entriesOf(this.#cluster, this.#body).length > 0)
      await this.#tryToRecord("release", signal);
  }

  async #record(record: Omit<PermitRecord, "permit">, signal: AbortSignal): Promise<void> {
    if (canRecord(this.#cluster))
      await recordOnLeader(this.#cluster, { ...record, permit: this.#body }, signal);
  }

  async #tryToRecord(event: "wait" | "release", signal: AbortSignal): Promise<void> {
    if (!this.#cluster.quorum.reachesMajority) return;
    await this.#record({ event }, signal).catch((error: unknown) => {
      this.#cluster.deps.log.info({ event, error: messageOf(error) }, "could not record a permit yet");
    });
  }
}

/** A permit for a job, which is released when the job ends. */
export function jobPermit(work: MemberWork, purpose: string, scope: Scope): Permit {
  const { cluster, id, signal } = work;
  const permit = new Permit(cluster, { holder: id, member: cluster.self, purpose, scope });
  work.atEnd(() => permit.release(signal));
  return permit;
}

/**
 * False if a request is only checked, and reserves nothing. With fewer than three voters, the loss of one host can end
 * the quorum, and the remaining host must stay manageable.
 */
export function canRecord(cluster: MemberContext): boolean {
  return cluster.voters().length >= 3 || cluster.quorum.report().ok;
}
