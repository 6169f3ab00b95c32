import type { Logger } from "pino";
import type { DecisionWriter } from "#control/engine/controller.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { EntryId, Handle, PeerId } from "#ids/ids.ts";
import type { MemberCertificate } from "#mesh/identity/certificate.ts";
import type { DecisionNumber } from "#mesh/lobby/messages.ts";
import type { AdmissionFacts, AdmissionPlan, ClaimOutcome } from "#mesh/membership/admission-facts.ts";
import { planAdmission } from "#mesh/membership/admission-plan.ts";
import { admitKind } from "#state/journal/members.ts";

export interface AdmissionControlDeps {
  /** The facts for the admission plan, except those that `AdmissionControl` tracks itself. */
  readonly facts: () => Omit<AdmissionFacts, "outcomes" | "refusals">;
  readonly steadyNow: () => number;
  readonly writer: Pick<DecisionWriter, "open" | "close">;
  readonly sign: (peer: PeerId, handle: Handle, number: DecisionNumber) => Promise<MemberCertificate>;
  readonly openedNumber: (entry: EntryId) => DecisionNumber;
  /**
   * Sends a claim to the fresh node `peer` by way of the member `via`, which has discovered that node. `via` may be the
   * leader itself.
   */
  readonly claim: (
    via: PeerId,
    peer: PeerId,
    entry: EntryId,
    number: DecisionNumber,
  ) => Promise<ClaimOutcome>;
  readonly admit: (via: PeerId, peer: PeerId) => Promise<void>;
  readonly release: (via: PeerId, peer: PeerId) => Promise<void>;
  /** Schedules another planning round after `ms` milliseconds. */
  readonly later: (ms: number) => void;
  readonly log: Logger;
}

/**
 * The default delay before the leader repeats a claim. A fresh node that is still discovering its neighbours replies
 * that the claim should be repeated later, and its reply may specify a different delay.
 */
const laterMs = 300;
/** The delay before a claim is repeated that the node keeps refusing because of its clock. */
const badProofRetryMs = 15_000;

/**
 * Executes the admission plan on the leader. All durable state is in the journal. This object only caches the
 * replies to claims, to avoid repeated requests.
 */
export class AdmissionControl {
  readonly #deps: AdmissionControlDeps;
  readonly #outcomes = new Map<EntryId, ClaimOutcome>();
  readonly #refusals = new Map<PeerId, { readonly code: string; readonly at: number }>();
  /** The earliest time, on the monotonic clock, at which each claim may be repeated. */
  readonly #notBefore = new Map<EntryId, number>();

  constructor(deps: AdmissionControlDeps) {
    this.#deps = deps;
  }

  /** The current admission plan. */
  plan(): AdmissionPlan {
    return planAdmission({ ...this.#deps.facts(), outcomes: this.#outcomes, refusals: this.#refusals });
  }

  /**
   * Executes every step of the admission plan. Returns true if a step changed the plan's inputs, in which case the
   * caller should plan again.
   */
  async step(signal: AbortSignal, epoch: number): Promise<boolean> {
    const { steps } = this.plan();
    for (const [entry, at] of this.#notBefore)
      if (at <= this.#deps.steadyNow()) this.#notBefore.delete(entry);
    const results = await Promise.all(
      steps.map(async (step) => {
        if (signal.aborted) return false;
        try {
          return await this.#runStep(step, epoch);
        } catch (error) {
          this.#deps.log.warn(
            { step: step.do, peer: step.peer, error: messageOf(error) },
            "a step of admitting a node failed",
          );
          return false;
        }
      }),
    );
    return results.includes(true);
  }

  /**
   * Executes one step of the admission plan. Returns true if the step changed the plan's inputs on the leader: the
   * journal, or the cached replies to claims. A step that only changes the joining node returns false, because the
   * leader learns of that change later, from the members' lobby reports.
   */
  async #runStep(step: AdmissionPlan["steps"][number], epoch: number): Promise<boolean> {
    const { writer } = this.#deps;
    switch (step.do) {
      case "reserve": {
        const { do: _reserve, ...body } = step;
        const draft = { kind: admitKind, body, agent: null, reason: "admission" };
        await writer.open(draft, { epoch });
        return true;
      }
      case "claim": {
        const wait = (this.#notBefore.get(step.entry) ?? 0) - this.#deps.steadyNow();
        if (wait > 0) {
          this.#deps.later(wait);
          return false;
        }
        const before = this.#outcomes.get(step.entry)?.outcome;
        const outcome = await this.#deps.claim(step.via, step.peer, step.entry, step.number);
        const pauseMs = this.#retryDelay(step.peer, outcome);
        if (pauseMs !== null) {
          this.#notBefore.set(step.entry, this.#deps.steadyNow() + pauseMs);
          this.#deps.later(pauseMs);
          return false;
        }
        this.#outcomes.set(step.entry, outcome);
        if (outcome.outcome === "refused") {
          this.#refusals.set(step.peer, { code: outcome.code, at: this.#deps.steadyNow() });
        }
        // Report a change only if the reply to the claim differs from the previous reply. The same reply leads to the
        // same plan, so planning again at once would repeat the claim in an endless loop.
        return outcome.outcome !== "unreachable" && outcome.outcome !== before;
      }
      case "close": {
        const { entry, peer, handle } = step;
        const certificate = await this.#deps.sign(peer, handle, this.#deps.openedNumber(entry));
        const result = { certificate: { ...certificate } };
        await writer.close(entry, "done", { result, reason: `${handle} is a member` });
        this.#outcomes.delete(entry);
        if (step.admitVia !== undefined) {
          // The journal now lists the joining node as a member, but the latest lobby report still shows that node as
          // unclaimed. The planner would take it for a member that must be claimed again, so delay the next claim
          // until a newer report can have arrived.
          this.#notBefore.set(entry, this.#deps.steadyNow() + laterMs);
          await this.#deps.admit(step.admitVia, peer);
        }
        return true;
      }
      case "abandon":
        await writer.close(step.entry, "abandoned", { reason: step.reason });
        this.#outcomes.delete(step.entry);
        return true;
      case "admit":
        await this.#deps.admit(step.via, step.peer);
        return false;
      case "release":
        await this.#deps.release(step.via, step.peer);
        return false;
    }
  }

  /**
   * The delay before a claim is repeated under the same journal entry; null if the plan must see the outcome. A wrong
   * clock causes `bad-proof` until it is set, so a new entry for each attempt would fill the journal.
   */
  #retryDelay(peer: PeerId, outcome: ClaimOutcome): number | null {
    if (outcome.outcome === "later") return outcome.inMs ?? laterMs;
    const isBadProof = outcome.outcome === "refused" && outcome.code === "bad-proof";
    return isBadProof && this.#refusals.get(peer)?.code === "bad-proof" ? badProofRetryMs : null;
  }
}
