import { MicrocephError } from "#errors/microceph-error.ts";
import { isActiveMember } from "#mesh/duplicates/duplicate-key.ts";
import type { Call } from "#node/call.ts";
import {
  duplicateConditions,
  runningDuplicate,
  runningDuplicateText,
} from "#node/duplicates/duplicate-text.ts";
import type { Feature, Handler } from "#node/feature.ts";
import { assertStarted } from "#node/runtime-of.ts";
import { duplicateEndpoints } from "./contract.ts";

const unblock: Handler<"unblock"> = async ({ confirm }, { daemon }) => {
  const guard = daemon.duplicates;
  await guard.scan(0);
  if (guard.stage === "running") return { unblocked: false };
  const other = guard.duplicates.find(isActiveMember);
  if (other !== undefined) {
    throw new MicrocephError(
      "DUPLICATE_NODE",
      `the machine at ${other.address} has the same identity as this machine, and was still running a moment ago`,
      { hint: "Power that machine off, wait 30 seconds, and run the command again." },
    );
  }
  if (!confirm) {
    throw new MicrocephError(
      "RECOVERY_UNCONFIRMED",
      "this clone lacks the data that was written to the original machine after the clone was made. That data is lost unless another member has a replica. Make sure that the original machine stays off, then run: microceph cluster unblock --yes-i-really-mean-it",
      {
        hint: "Before you confirm, run `microceph status` on another member to check that your data is available.",
      },
    );
  }
  guard.unblock();
  return { unblocked: true };
};

/** A clone that leaves the cluster would remove its original, because both are the same member. */
function refuseOnDuplicate(_: unknown, { daemon }: Call): void {
  assertStarted(daemon);
  const other = runningDuplicate(daemon.duplicates);
  if (other !== undefined)
    throw new MicrocephError("DUPLICATE_NODE", runningDuplicateText(daemon.duplicates, other));
}

/** Reports machines that share one node key, and lets an operator choose the machine that keeps it. */
export const feature: Feature<typeof duplicateEndpoints> = {
  endpoints: duplicateEndpoints,
  conditions: ({ duplicates }) => duplicateConditions(duplicates),
  guards: {
    planRemoval: refuseOnDuplicate,
    removeMember: refuseOnDuplicate,
    bootstrap: refuseOnDuplicate,
    joinByToken: refuseOnDuplicate,
    // Otherwise these would answer that the node is not initialized.
    members: (_, { daemon }) => assertStarted(daemon),
    status: (_, { daemon }) => assertStarted(daemon),
  },
  handlers: { unblock },
};
