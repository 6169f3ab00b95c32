import { existsSync } from "node:fs";
import { type FileHandle, rm } from "node:fs/promises";
import { join } from "node:path";
import { type CephAccess, kinds, laneOf, lanes, voterBody, voterPayload } from "#control/decisions.ts";
import type { Step } from "#control/engine/agent.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { type LogLines, logDetailsOf } from "#health/log-quote.ts";
import type { EntryId, PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { MemberCertificate } from "#mesh/identity/certificate.ts";
import type { ClusterKey } from "#mesh/identity/cluster-key.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import type { EtcdFacts, StuckVoterChange } from "#state/document/cluster-document.ts";
import type { EtcdClient } from "#state/etcd/etcd-client.ts";
import { EtcdDirectory } from "#state/etcd/etcd-directory.ts";
import type { EtcdProcess } from "#state/etcd/etcd-process.ts";
import { saveSnapshot } from "#state/etcd/snapshot.ts";
import { recordKey as journalKey } from "#state/journal/keys.ts";
import type { DecisionNumber, Draft, Entry } from "#state/journal/types.ts";
import { decodeLease, leaseKey } from "#state/lease/lease-value.ts";
import { certificateFor } from "../admission/member-certificate.ts";
import { hasLostVoterRole } from "../cluster-facts.ts";
import { memberName } from "../cluster-report.ts";
import { cephSecret } from "../genesis.ts";
import { postponedReason } from "../leading/postponed-reasons.ts";
import type { MemberContext } from "../member-context.ts";
import { recoveryRequestOf } from "../recovery/recovery.ts";
import type { OwnEtcd } from "../recovery/survivor-plan.ts";
import { stuckVoterChange } from "./stuck-voter-change.ts";
import { openParts, ownEtcd, type VoterParts } from "./voter-parts.ts";
import { recordKey, recordSchema, type VoterRecord } from "./voter-record.ts";

/** The store key that holds the reason for the loss of etcd's data, until this node is a voter again. */
const lostKey = "voter-seat-lost";
/**
 * The local store's key for a flag that means that etcd's data must be deleted. The flag is set when this node stops
 * being a voter, and is cleared after the deletion. etcd must never start on that old data.
 */
const clearKey = "voter-seat-clear";
const repeatMs = 5_000;

/** A member's voter role: its etcd, the lease keeper, and the controller that runs while it holds the lease. */
export class Voter {
  readonly #runtime: MemberContext;
  #parts: VoterParts | null = null;
  #lostLogLines: LogLines | undefined;
  #refused: string | null = null;
  readonly #lossTimer = new PeriodicTask(() => this.#runtime.publishVoteLoss(true));
  #etcd: EtcdProcess | null = null;
  #ending: Promise<void> = Promise.resolve();
  /** Serialises the starts of etcd, because the start from local disk and a task to become a voter can coincide. */
  #beginning: Promise<unknown> = Promise.resolve();

  constructor(runtime: MemberContext) {
    this.#runtime = runtime;
  }

  get votes(): boolean {
    return this.#parts !== null;
  }

  get etcdVersion(): string | null {
    return this.#parts?.etcd.version ?? null;
  }

  /** The lowest generation that this voter uses in the numbers of its decisions. It is 1 until a recovery raises it. */
  get generation(): number {
    return recordSchema.safeParse(this.#runtime.deps.store.get(recordKey)).data?.generation ?? 1;
  }

  /** The reason why this voter's etcd data was lost; null if the data is intact. */
  get lost(): string | null {
    const reason = this.#runtime.deps.store.get(lostKey);
    return typeof reason === "string" ? reason : null;
  }

  /** What etcd logged about the loss. After a restart of microcephd, only the logs have these lines. */
  get lostLogLines(): LogLines | undefined {
    return this.lost === null ? undefined : this.#lostLogLines;
  }

  /**
   * Why this voter's etcd cannot start until another version of etcd is installed or its data can be listed; null if
   * there is no such problem. etcd's data is left unchanged meanwhile.
   */
  get refused(): string | null {
    return this.#refused;
  }

  get hasGivenUp(): boolean {
    const { deps, journal, self } = this.#runtime;
    const isLeaving = this.#runtime.voters().includes(self) && hasLostVoterRole(journal.entries(), self);
    // If etcd exited before the removal reached this node's journal, the record remains and the data counts as lost.
    return isLeaving && !this.votes && (this.lost !== null || deps.store.get(recordKey) === undefined);
  }

  get etcdFacts(): EtcdFacts | undefined {
    return this.#parts?.audit.facts;
  }

  get stuckChange(): StuckVoterChange | undefined {
    if (!this.#parts?.lease.held()) return undefined;
    return stuckVoterChange(this.#parts.controller.troubles(), this.#runtime.deps.steadyNow());
  }

  async start(): Promise<void> {
    const { store } = this.#runtime.deps;
    const { founded } = this.#runtime.options;
    this.#publishLoss();
    await this.#clear();
    const stored = recordSchema.safeParse(store.get(recordKey));
    if (this.lost !== null) return;
    if (stored.success) return this.#voteOrGiveUp(stored.data);
    if (founded !== null) {
      const record: VoterRecord = {
        mode: "new",
        members: [{ handle: this.#runtime.handle, peer: this.#runtime.self }],
      };
      store.put(recordKey, record as unknown as Json);
      await this.#beginVoting(record);
    }
  }

  async stop(): Promise<void> {
    void this.#lossTimer.stop();
    await this.#beginning;
    await this.#ending;
    await this.#stopParts();
  }

  /**
   * Stops the voter's components. `last` runs when etcd is isolated from the other voters but still running.
   * @returns the result of `last`
   */
  async #stopParts(last: (client: EtcdClient) => Promise<boolean> = async () => true): Promise<boolean> {
    const parts = this.#parts;
    this.#parts = null;
    if (!parts) return false;
    parts.undo();
    await Promise.all([parts.audit.stop(), parts.controller.stop()]);
    await parts.lease.stop();
    await parts.feed.stop();
    await parts.sockets.stop();
    const result = await last(parts.client).catch(() => false);
    await parts.etcd.stop();
    return result;
  }

  wake(): void {
    this.#parts?.controller.wake();
  }

  retrySoon(): void {
    this.#parts?.control.restamps.clear();
    this.#parts?.controller.retrySoon();
  }

  /**
   * Called when a member has failed or its daemon has exited. If that member holds the lease, the lease is
   * revoked instead of left to expire. If it is etcd's Raft leader, another one is elected without a timeout.
   */
  memberFailed(peer: PeerId): void {
    const member = this.#runtime.journal.members().get(peer);
    if (member) this.#parts?.electWithout(member.handle);
    this.#parts?.lease.revokeHolder(peer).catch((error) => {
      this.#runtime.deps.log.debug({ error: messageOf(error) }, "could not release the leader lease");
    });
  }

  /** Reads the lease holder and the epoch linearizably. */
  async readLease(signal: AbortSignal): Promise<{ holder: PeerId | null; epoch: number | null }> {
    const [kv] = (await this.#requireParts().client.range(leaseKey, { signal })).kvs;
    if (kv === undefined) return { holder: null, epoch: null };
    const { holder, epoch } = decodeLease(kv);
    return { holder, epoch };
  }

  async confirm(question: { entry: string; number: DecisionNumber }): Promise<boolean> {
    return this.#requireParts().decider.confirm(question.entry as EntryId, question.number);
  }

  async lacksDecisions(signal: AbortSignal): Promise<boolean> {
    const head = this.#runtime.journal.head();
    // Report no missing decisions if the newest decision in the local journal is from before the last recovery. etcd
    // may lack such decisions, but the first decision of the recovery's generation will supersede them.
    if (!this.#parts || head === null || head.generation < this.generation) return false;
    return (await this.#parts.client.range(journalKey(head.revision), { signal })).kvs.length === 0;
  }

  /** Records a decision at once. Throws NO_QUORUM or LEASE_LOST if this member is not the leader. */
  async decide(draft: Draft): Promise<Entry> {
    const entry = await this.#requireParts().decider.open(draft);
    this.wake();
    return entry;
  }

  async handed(id: EntryId): Promise<void> {
    await this.#requireParts().decider.handed(id);
  }

  async close(id: EntryId, state: "done" | "abandoned", reason: string): Promise<void> {
    await this.#requireParts().decider.close(id, state, { reason });
    this.wake();
  }

  #requireParts(): VoterParts {
    if (!this.#parts) throw new MicrocephError("NO_QUORUM", "this member is not a voter");
    return this.#parts;
  }

  /** The cluster's key and a snapshot of etcd, for a backup. Throws NO_QUORUM unless this member is a voter. */
  async secrets(signal: AbortSignal): Promise<{ readonly key: ClusterKey; readonly snapshot: FileHandle }> {
    const { audit, control } = this.#requireParts();
    await audit.checkForBackup();
    const key = await control.keys.read();
    const dir = join(this.#runtime.options.settings.stateDir, "etcd");
    return { key, snapshot: await saveSnapshot(dir, signal) };
  }

  /**
   * Issues a new certificate for a member. Throws NOT_FOUND if the peer is not a member. Throws NO_QUORUM if there is
   * no quorum, because this voter might then have missed the member's removal.
   */
  async certify(peer: PeerId, signal: AbortSignal): Promise<MemberCertificate> {
    if (!this.#parts) throw new MicrocephError("NO_QUORUM", "this member is not a voter");
    await this.readLease(signal);
    const key = await this.#parts.control.keys.read();
    const { journal, deps } = this.#runtime;
    const member = journal.members().get(peer);
    if (member === undefined) throw new MicrocephError("NOT_FOUND", "the cluster has no such member");
    const { handle, certificate } = member;
    const { generation, decision } = certificate;
    return certificateFor({ peer, handle, generation, decision }, key, { journal, now: deps.now() });
  }

  async storeCephKeys(keys: { readonly adminKey: string; readonly monKey: string }): Promise<void> {
    await this.#requireParts().decider.putSecret(cephSecret, keys);
  }

  /** The access data for Ceph; null before Ceph exists, and while a rolled-back etcd may have outdated keys. */
  async access(signal: AbortSignal): Promise<CephAccess | null> {
    if (await this.lacksDecisions(signal)) return null;
    return this.#parts?.control.access(signal) ?? null;
  }

  /**
   * The explanations that this voter's planners have given for their current plans, by the subject of the plan. The
   * subject `seats` covers the placement of voters and monitors.
   */
  reasons(): ReadonlyMap<string, readonly string[]> {
    if (!this.#parts) return new Map();
    const reasons = new Map(this.#parts.control.reasons());
    const tried = this.quorumTroubles();
    if (tried.length > 0) reasons.set("seats", [...(reasons.get("seats") ?? []), ...tried]);
    const { journal, deps, self, options } = this.#runtime;
    for (const postponed of this.#parts.controller.postponed()) {
      const leader = { name: memberName(this.#runtime, self), snap: options.settings.snap };
      const { subject, reason } = postponedReason(postponed, journal.entries(), deps.steadyNow(), leader);
      reasons.set(subject, [...(reasons.get(subject) ?? []), reason]);
    }
    return reasons;
  }

  quorumTroubles(): string[] {
    return (this.#parts?.controller.troubles() ?? [])
      .filter(({ entry }) => laneOf(entry).startsWith(lanes.quorum))
      .map(({ entry, error }) => `not done yet: ${entry.reason} (${error})`);
  }

  troubles(): ReadonlyMap<EntryId, string> {
    return new Map(this.#parts?.controller.troubles().map(({ entry, error }) => [entry.id, error]));
  }

  /** The steps with which this member's agent takes up the voter role. */
  steps(): Record<string, Step> {
    return {
      [kinds.voter]: async ({ entry, body, payload, number }, { confirm }) => {
        const { members } = voterPayload.parse(payload);
        await Promise.all([this.#beginning, this.#ending]);
        const { store } = this.#runtime.deps;
        const { generation } = number;
        if (this.#parts) {
          const isReplaced = voterBody.safeParse(body).data?.replaces !== undefined;
          const { by = isReplaced ? null : entry } = recordSchema.safeParse(store.get(recordKey)).data ?? {};
          if (this.generation >= generation && by === entry) return null;
          // The leader asks this node to become a voter, but an etcd is already running here. That etcd is obsolete: it
          // is damaged, a recovery has excluded it, or the other voters removed it while this node was offline.
          await confirm();
          if (isReplaced) {
            this.#endVoting("the leader is replacing this voter's damaged etcd");
            await this.#ending;
          } else {
            await this.#stopParts();
            store.put(clearKey, true);
          }
        }
        await this.#clear();
        await confirm();
        await this.#prepareDirectory(`${generation} ${entry}`);
        const record: VoterRecord = { mode: "existing", members, generation, by: entry };
        store.transaction(() => {
          store.put(recordKey, record as unknown as Json);
          store.delete(lostKey);
        });
        await this.#beginVoting(record);
        this.#publishLoss();
        return null;
      },
    };
  }

  /**
   * Prepares etcd's directory for the new etcd member that a decision has added. Data that the local store does not
   * account for is set aside, unless this same decision created it: that etcd member may have voted already.
   */
  async #prepareDirectory(decision: string): Promise<void> {
    const { deps, options } = this.#runtime;
    const directory = new EtcdDirectory(join(options.settings.stateDir, "etcd"));
    if ((await directory.decision()) === decision) return;
    if (this.lost !== null || deps.store.get(recordKey) === undefined) {
      await directory.killProcess();
      await directory.setDataAside(new Date(deps.now()));
    }
    await directory.recordDecision(decision);
  }

  /**
   * Starts etcd. If etcd's data is damaged, this node gives up the voter role but keeps running as a member. The leader
   * later makes the node a voter again.
   */
  #voteOrGiveUp(record: VoterRecord): Promise<void> {
    const begun = this.#beginVoting(record).catch(async (error) => {
      if (
        isMicrocephError(error, "UPGRADE_BLOCKED") ||
        (isMicrocephError(error) && error.data.isUnlisted === true)
      ) {
        this.#refused = messageOf(error);
        this.#runtime.deps.log.error({ reason: this.#refused }, "could not start this voter's etcd");
        return;
      }
      if (!isMicrocephError(error, "STATE_CORRUPT")) throw error;
      await this.#giveUp(error.message, logDetailsOf(error.data).logLines);
    });
    // Make the next start of etcd wait for this one. If this start finds damaged data and the leader makes this node a
    // voter again, the new etcd must not start until the damaged data has been set aside.
    this.#beginning = begun.catch(() => undefined);
    return begun;
  }

  /**
   * Makes this voter the only member of etcd, with its current data. Later decisions are numbered with the given
   * generation. This method serves both a recovery by an operator and the automatic recovery in `survivor.ts`. After a
   * crash, a second call completes the recovery.
   *
   * The automatic recovery passes two callbacks. `isStill`, if given, must return true once etcd is isolated from the other voter.
   * `remember` runs in the transaction that stores the new voter record.
   *
   * Throws NOT_READY, without changing anything, if this node is not a voter or if `isStill` returns false.
   */
  async recover(
    generation: number,
    survivor?: {
      readonly isStill?: ((etcd: OwnEtcd) => boolean) | undefined;
      readonly remember: () => void;
    },
  ): Promise<void> {
    const { handle, self, deps } = this.#runtime;
    const { store } = deps;
    await Promise.all([this.#beginning, this.#ending]);
    const present = recordSchema.safeParse(store.get(recordKey));
    if (!present.success || this.lost !== null) {
      throw new MicrocephError("NOT_READY", "this node is not a voter, or its etcd has lost its data");
    }
    const record: VoterRecord = {
      mode: "existing",
      members: [{ handle, peer: self }],
      generation,
      alone: true,
    };
    const made = this.#beginning.then(async () => {
      const isStill = await this.#stopParts(async (client) => {
        return survivor?.isStill === undefined || survivor.isStill(await ownEtcd(this.#runtime, client));
      });
      if (survivor?.isStill !== undefined && !isStill) return false;
      // Store the new generation with the voter record. From then on, this voter never makes a decision in an earlier
      // generation, even after a restart.
      store.transaction(() => {
        store.put(recordKey, { ...record } as unknown as Json);
        survivor?.remember();
      });
      return true;
    });
    this.#beginning = made.catch(() => undefined);
    const isAlone = await made;
    await this.#beginVoting(isAlone ? record : present.data);
    if (!isAlone)
      throw new MicrocephError(
        "NOT_READY",
        "the other voter came back online, so this node no longer needs to continue as the only voter",
      );
  }

  /** The status of the local etcd, read without contacting other voters; null if this member runs no etcd. */
  async etcd(): Promise<OwnEtcd | null> {
    return this.#parts === null ? null : ownEtcd(this.#runtime, this.#parts.client);
  }

  /** Ends the voter role if the journal has removed it. */
  applyJournal(): void {
    const { journal, self, deps } = this.#runtime;
    // Ignore the journal's decisions about voters while a recovery is pending on this node, because the recovery will
    // supersede them.
    if (recoveryRequestOf(this.#runtime) !== null) return;
    const isVoter = deps.store.get(recordKey) !== undefined || this.lost !== null;
    if (isVoter && !this.#runtime.voters().includes(self) && hasLostVoterRole(journal.entries(), self)) {
      this.#endVoting("this node's voter role was removed");
    }
  }

  /**
   * Handles a voter record that was lost with `state.db`. Call it only when the copy of the journal is current. A voter
   * reports the loss, so that the leader replaces its etcd member. Its data stays in place until then.
   */
  checkRecord(): void {
    const { journal, self, deps, options } = this.#runtime;
    if (options.founded !== null || this.lost !== null || deps.store.get(recordKey) !== undefined) return;
    if (hasLostVoterRole(journal.entries(), self)) {
      const hasData = existsSync(join(options.settings.stateDir, "etcd"));
      if (hasData) this.#endVoting("this node's voter role was removed");
      return;
    }
    const isInvited = journal.openEntries().some(({ kind, agent }) => kind === kinds.voter && agent === self);
    if (isInvited || !this.#runtime.voters().includes(self)) return;
    const reason = "its state.db was damaged or replaced, and has no record of the voter role";
    deps.log.error({ reason }, "this voter's etcd cannot continue with its current data");
    deps.store.put(lostKey, reason);
    this.#publishLoss();
  }

  /** Ends the voter role, because etcd has exited permanently or is no longer needed. */
  #endVoting(reason: string, logLines?: LogLines): void {
    this.#ending = this.#ending
      // If etcd is being started, wait for the start to finish. Until then, `#stopParts` cannot stop the new etcd and
      // its related components, and they would keep running while etcd's data is removed.
      .then(() => this.#beginning)
      .then(() => this.#stopParts())
      .then(() => this.#giveUp(reason, logLines))
      .catch((error) =>
        this.#runtime.deps.log.error(
          { error: messageOf(error) },
          "could not finish removing this node's voter role",
        ),
      );
  }

  /**
   * If the voter role was removed, deletes etcd's data. Otherwise sets the data aside, and records and
   * publishes the loss.
   */
  async #giveUp(reason: string, logLines: LogLines | undefined): Promise<void> {
    const { store, log, now } = this.#runtime.deps;
    if (hasLostVoterRole(this.#runtime.journal.entries(), this.#runtime.self)) {
      log.info("this member is no longer a voter");
      store.transaction(() => {
        store.delete(recordKey);
        store.delete(lostKey);
        store.put(clearKey, true);
      });
      return this.#clear();
    }
    log.error({ reason, logLines }, "this voter's etcd cannot continue with its current data");
    this.#lostLogLines = logLines;
    store.put(lostKey, reason);
    await this.#etcd?.setDataAside(new Date(now()));
    this.#publishLoss();
  }

  /**
   * Deletes the etcd data of a removed voter role. That data contains the cluster's key, which only voters may
   * have.
   */
  async #clear(): Promise<void> {
    const { store } = this.#runtime.deps;
    if (store.get(clearKey) !== true) return;
    const dir = join(this.#runtime.options.settings.stateDir, "etcd");
    // An etcd that has just exited may still have been writing files, so the deletion is retried.
    await rm(dir, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
    store.delete(clearKey);
  }

  /** Publishes whether etcd's data is lost. A loss is published repeatedly, because gossip can drop messages. */
  #publishLoss(): void {
    void this.#lossTimer.stop();
    const lost = this.#parts?.audit.needsReplacement ?? this.lost !== null;
    this.#runtime.publishVoteLoss(lost);
    if (lost) this.#lossTimer.start(repeatMs);
  }

  #beginVoting(record: VoterRecord): Promise<void> {
    const begun = this.#beginning.then(() => (this.#parts ? undefined : this.#openVote(record)));
    this.#beginning = begun.catch(() => undefined);
    return begun;
  }

  async #openVote(record: VoterRecord): Promise<void> {
    const parts = await openParts(this.#runtime, record, {
      onEtcd: (etcd) => {
        this.#etcd = etcd;
      },
      onLost: ({ message, data }) => this.#endVoting(message, logDetailsOf(data).logLines),
      onAudit: () => {
        this.#publishLoss();
        this.#runtime.reconcilers.publishFacts();
      },
      wake: () => this.wake(),
    });
    this.#parts = parts;
    parts.feed.start();
    parts.lease.start();
    parts.controller.start();
    parts.audit.start();
    void parts.audit.pollNow();
  }
}
