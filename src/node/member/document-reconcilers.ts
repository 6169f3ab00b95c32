import { versionedDocumentFormat } from "../../state/document/initial-change.ts";
import type { MemberContext } from "./member-context.ts";
import { formatOf } from "./member-format.ts";
import type { Reconciler, ReconcilerFactory } from "./reconciler.ts";

/**
 * A document history with this many changes takes about 100 MB of memory. After the history has been discarded, only a
 * restart of the process releases that memory.
 */
const changesWorthRestart = 5_000;
/**
 * To keep their quorum, the voters restart one at a time. The wall clock is divided into time slots of this length,
 * which are assigned to the voters in rotation. A voter begins a restart only in the first half of its slot.
 */
const turnMs = 30_000;

export const documentReconcilers: ReconcilerFactory = (member) => [
  convertDocument(member),
  releaseMemory(member),
];

/**
 * The reconciler that converts the document to the newer layout, in which each entry records its versions. Only the
 * leader converts the document. The other members receive the result when they next synchronise.
 */
function convertDocument(member: MemberContext): Reconciler {
  return {
    triggers: ["journal", "document"],
    failureMessage: "could not convert the cluster's shared configuration to the new format yet",
    run: async (signal) => {
      const { document, documentSync, quorum, self } = member;
      if (document.replica.hasVersions || formatOf(member) < versionedDocumentFormat) return;
      const leads = member.options.founded !== null || quorum.report().holder === self;
      if (leads && !document.refetching && documentSync.isSettled()) await document.replica.convert(signal);
    },
  };
}

/**
 * Restarts microcephd once to release memory after a long document history was discarded. The restart waits until no
 * decision is open and all voters are alive.
 */
function releaseMemory(member: MemberContext): Reconciler {
  return {
    triggers: [],
    failureMessage: "could not restart to release memory",
    run: async () => {
      const { deps, document, journal, presence, self } = member;
      if (document.replica.discardedChanges < changesWorthRestart) return;
      const voters = member.voters().toSorted();
      const isCalm =
        journal.openEntries().length === 0 &&
        voters.every((peer) => peer === self || presence.stateOf(peer) === "alive");
      const turn = (deps.now() / turnMs) % voters.length;
      const hasTurn = !voters.includes(self) || (Math.floor(turn) === voters.indexOf(self) && turn % 1 < 0.5);
      if (!isCalm || !hasTurn) return;
      deps.restartIfIdle("to release the memory of the shared configuration's history");
    },
  };
}
