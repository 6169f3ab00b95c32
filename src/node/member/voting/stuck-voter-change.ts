import { kinds, voterOutBody } from "#control/decisions.ts";
import type { Trouble } from "#control/engine/refusals.ts";
import type { StuckVoterChange } from "#state/document/cluster-document.ts";
import { factLimits } from "#state/document/node-facts.ts";

/** A change is not reported sooner, because the restart of a daemon also makes it fail. */
const stuckAfterMs = 120_000;

/**
 * What the leader publishes about a change of voters that keeps failing; undefined if there is none.
 * @param now milliseconds of the controller's clock
 */
export function stuckVoterChange(troubles: readonly Trouble[], now: number): StuckVoterChange | undefined {
  const stuck = troubles.find(
    ({ entry: { kind }, since }) =>
      (kind === kinds.voter || kind === kinds.voterOut) && now - since >= stuckAfterMs,
  );
  if (stuck === undefined) return undefined;
  const { kind, body } = stuck.entry;
  return {
    handle: voterOutBody.parse(body).handle,
    isRemoval: kind === kinds.voterOut,
    error: stuck.error.slice(0, factLimits.voterChangeError),
  };
}
