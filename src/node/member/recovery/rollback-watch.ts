import { newestMapEpochs } from "#ceph/daemons/osd/osd-epochs.ts";
import type { RollbackFacts } from "#state/document/cluster-document.ts";
import type { MemberContext } from "../member-context.ts";
import type { Reconciler } from "../reconciler.ts";

const callTimeoutMs = 8_000;

type Member = Pick<
  MemberContext,
  "self" | "document" | "journal" | "cephView" | "voter" | "voters" | "reconcilers" | "deps"
>;

/**
 * Finds evidence that a monitor or the only voter was rolled back to an earlier state, for example from a VM snapshot.
 * Two findings count as evidence, because neither can occur without a rollback:
 * - An OSD has a newer map than the monitors. OSDs receive only maps that the monitors have committed.
 * - The local copy of the journal has a record that etcd lacks. The copy receives only records that etcd has committed.
 */
export class RollbackWatch {
  readonly #member: Member;
  #evidence: RollbackFacts | null = null;

  readonly task: Reconciler = {
    triggers: [],
    failureMessage: "could not check whether the monitors were rolled back",
    level: "debug",
    run: (signal) => this.#check(signal),
  };

  constructor(member: Member) {
    this.#member = member;
  }

  /**
   * The evidence of a rollback; undefined if there is none. After a restart of the daemon, the previously published
   * evidence is returned until the check has run again.
   */
  get facts(): RollbackFacts | undefined {
    const { document, self } = this.#member;
    this.#evidence ??= document.view().nodes[self]?.rollback ?? {};
    const { osdMaps, journalGeneration } = this.#evidence;
    if (osdMaps === undefined && journalGeneration === undefined) return undefined;
    return { ...(osdMaps && { osdMaps }), ...(journalGeneration && { journalGeneration }) };
  }

  async #check(signal: AbortSignal): Promise<void> {
    const member = this.#member;
    const { cephView, journal, voter } = member;
    if (cephView.osdEpoch !== null)
      this.#update({ osdMaps: await this.#newerMaps(cephView.osdEpoch, signal) });
    const generation = journal.head()?.generation;
    const isRolledBack =
      member.voters().length === 1 && (journal.isContradicted || (await voter.lacksDecisions(signal)));
    this.#update({ journalGeneration: isRolledBack ? generation : undefined });
  }

  #update(change: RollbackFacts): void {
    const before = JSON.stringify(this.facts);
    this.#evidence = { ...this.#evidence, ...change };
    if (JSON.stringify(this.facts) !== before) this.#member.reconcilers.publishFacts();
  }

  async #newerMaps(knownEpoch: number, signal: AbortSignal): Promise<RollbackFacts["osdMaps"]> {
    const { document, self, deps } = this.#member;
    const { access, commands, deps: cephDeps } = deps.cephNode;
    const osds = document.view().nodes[self]?.osds ?? [];
    const epochs = await newestMapEpochs(cephDeps.paths, access?.fsid, osds, { signal });
    // An OSD that does not answer is listed with the epoch 0. That must not clear a rollback that was already detected,
    // because the OSD still has its newer maps. So use the OSD map epoch from the last published finding instead.
    const stored = epochs.includes(0) ? (this.facts?.osdMaps?.osdEpoch ?? 0) : 0;
    const osdEpoch = Math.max(stored, ...epochs);
    if (commands === null || osdEpoch <= knownEpoch) return undefined;
    // The monitors are asked after the OSDs, so a map that was committed in between cannot look like a rollback.
    const { epoch } = await commands.osdStat({ deadlineMs: callTimeoutMs, signal });
    return osdEpoch > epoch ? { osdEpoch } : undefined;
  }
}
