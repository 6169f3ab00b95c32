import { nextStep } from "./attempt.ts";
import { decideClaim } from "./claim-decision.ts";
import { electFounder } from "./election.ts";

/**
 * The pure functions that decide how a cluster forms. They are injected, so that a test can replace one function with a
 * faulty version, and check that the simulation then detects two clusters on one LAN.
 */
export interface FormationDecisions {
  /** Decides whether a fresh node starts to create a cluster. */
  readonly electFounder: typeof electFounder;
  /** Decides the next step of a node that is creating a cluster. */
  readonly nextStep: typeof nextStep;
  /** Decides whether a node accepts a claim. */
  readonly decideClaim: typeof decideClaim;
}

export const formationDecisions: FormationDecisions = { electFounder, nextStep, decideClaim };
