import { rm } from "node:fs/promises";
import { join } from "node:path";
import { type CephAccess, kinds, laneOf, lanes, voterBody, voterPayload } from "../../control/decisions.ts";
import type { Step } from "../../control/engine/agent.ts";
import { isMicrocephError, MicrocephError, messageOf } from "../../errors/microceph-error.ts";
import type { EntryId, PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { MemberCertificate } from "../../mesh/identity/certificate.ts";
import type { ClusterKey } from "../../mesh/identity/cluster-key.ts";
import type { EtcdFacts } from "../../state/document/cluster-document.ts";
import type { EtcdClient } from "../../state/etcd/etcd-client.ts";
import type { EtcdProcess } from "../../state/etcd/etcd-process.ts";
import { saveSnapshot } from "../../state/etcd/snapshot.ts";
import { recordKey as journalKey } from "../../state/journal/keys.ts";
import type { DecisionNumber, Draft } from "../../state/journal/types.ts";
import { decodeLease, leaseKey } from "../../state/lease/lease-value.ts";
import { hasLostVoterRole } from "./cluster-facts.ts";
import { cephSecret } from "./genesis.ts";
import { certificateFor } from "./member-certificate.ts";
import type { MemberContext } from "./member-context.ts";
import { recoveryRequestOf } from "./recovery.ts";
import type { OwnEtcd } from "./survivor-plan.ts";
import { openParts, ownEtcd, type VoterParts } from "./voter-parts.ts";
import { recordKey, recordSchema, type VoterRecord } from "./voter-record.ts";

/** Set, with the reason, from the loss of the etcd's data until the node votes again. */
const lostKey = "voter-seat-lost";
/** Set from the end of a vote until the etcd's data is gone: no etcd may start on what an earlier one left. */
const clearKey = "voter-seat-clear";
const repeatMs = 5_000;

/** The part of a member that votes: its etcd, the lease, and the controller that acts with it. */
export class Voter {
  readonly #runtime: MemberContext;
  #parts: VoterParts | null = null;
  #refused: string | null = null;
  #lossTimer: NodeJS.Timeout | undefined;
  #etcd: EtcdProcess | null = null;
  #ending: Promise<void> = Promise.resolve();
  /** The start from local disk and an order to vote may come together: there is one etcd all the same. */
  #beginning: Promise<unknown> = Promise.resolve();

  constructor(runtime: MemberContext) {
    this.#runtime = runtime;
  }

  get votes(): boolean {
    return this.#parts !== null;
  }

  /** Generation in which this voter decides at least: above 1 since a recovery. */
  get generation(): number {
    return recordSchema.safeParse(this.#runtime.deps.store.get(recordKey)).data?.generation ?? 1;
  }

  /** Why this voter runs without its etcd; null when it does not. */
  get lost(): string | null {
    const reason = this.#runtime.deps.store.get(lostKey);
    return typeof reason === "string" ? reason : null;
  }

  /** Why this voter's etcd waits for another version of it; its data stay as they are. */
  get refused(): string | null {
    return this.#refused;
  }

  get etcdFacts(): EtcdFacts | undefined {
    return this.#parts?.audit.facts;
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
    clearInterval(this.#lossTimer);
    await this.#beginning;
    await this.#ending;
    await this.#stopParts();
  }

  /** @returns what `last` says once nobody reaches the etcd any more, which runs until then */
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

  /** A member failed, or its daemon ended: its lease, if it holds it, need not run out first. */
  memberFailed(peer: PeerId): void {
    this.#parts?.lease.revokeHolder(peer).catch((error) => {
      this.#runtime.deps.log.debug({ error: messageOf(error) }, "could not release the leader lease");
    });
  }

  /** Linearizable: who holds the lease. */
  async readLease(signal: AbortSignal): Promise<{ holder: PeerId | null; epoch: number | null }> {
    if (!this.#parts) throw new MicrocephError("NO_QUORUM", "this member is not a voter");
    const [kv] = (await this.#parts.client.range(leaseKey, { signal })).kvs;
    if (kv === undefined) return { holder: null, epoch: null };
    const { holder, epoch } = decodeLease(kv);
    return { holder, epoch };
  }

  async confirm(question: { entry: string; number: DecisionNumber }): Promise<boolean> {
    if (!this.#parts) throw new MicrocephError("NO_QUORUM", "this member is not a voter");
    return this.#parts.decider.confirm(question.entry as EntryId, question.number);
  }

  async lacksDecisions(signal: AbortSignal): Promise<boolean> {
    const head = this.#runtime.journal.head();
    // The first decision of a later generation replaces what etcd lacks.
    if (!this.#parts || head === null || head.generation < this.generation) return false;
    return (await this.#parts.client.range(journalKey(head.revision), { signal })).kvs.length === 0;
  }

  /** Decide something at once. Throws NO_QUORUM, LEASE_LOST where this member does not decide. */
  async decide(draft: Draft): Promise<void> {
    if (!this.#parts) throw new MicrocephError("NO_QUORUM", "this member is not a voter");
    await this.#parts.decider.open(draft);
    this.wake();
  }

  /** What only voters have, for a backup. Throws NO_QUORUM on any other member. */
  async secrets(signal: AbortSignal): Promise<{ readonly key: ClusterKey; readonly snapshot: Buffer }> {
    if (!this.#parts) throw new MicrocephError("NO_QUORUM", "this member is not a voter");
    const { audit, control } = this.#parts;
    await audit.checkForBackup();
    const key = await control.keys.read();
    const dir = join(this.#runtime.options.settings.stateDir, "etcd");
    return { key, snapshot: await saveSnapshot(dir, signal) };
  }

  /** A new certificate for a member. Throws NO_QUORUM where a removal may not have been heard of, NOT_FOUND. */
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
    if (!this.#parts) throw new MicrocephError("NO_QUORUM", "this member is not a voter");
    await this.#parts.decider.putSecret(cephSecret, keys);
  }

  /** How to reach Ceph; null before Ceph exists, and while a rolled-back etcd may have outdated keys. */
  async access(signal: AbortSignal): Promise<CephAccess | null> {
    if (await this.lacksDecisions(signal)) return null;
    return this.#parts?.control.access(signal) ?? null;
  }

  /** Why what this voter has planned is as it is, by subject. */
  reasons(): ReadonlyMap<string, readonly string[]> {
    if (!this.#parts) return new Map();
    const { control, controller } = this.#parts;
    const reasons = new Map(control.reasons());
    const tried = controller
      .troubles()
      .filter(({ entry }) => laneOf(entry).startsWith(lanes.seats))
      .map(({ entry, error }) => `not done yet: ${entry.reason} (${error})`);
    if (tried.length > 0) reasons.set("seats", [...(reasons.get("seats") ?? []), ...tried]);
    return reasons;
  }

  troubles(): ReadonlyMap<EntryId, string> {
    return new Map(this.#parts?.controller.troubles().map(({ entry, error }) => [entry.id, error]));
  }

  /** Steps of this member's agent that concern its vote. */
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
          // Its etcd is one that a recovery has left behind, or that the others took out while this node was away.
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

  /** Without its etcd's data a member goes on as one, and is given another vote by the others. */
  #voteOrGiveUp(record: VoterRecord): Promise<void> {
    const begun = this.#beginVoting(record).catch(async (error) => {
      if (isMicrocephError(error, "UPGRADE_BLOCKED")) {
        this.#refused = messageOf(error);
        this.#runtime.deps.log.error({ reason: this.#refused }, "could not start this voter's etcd");
        return;
      }
      if (!isMicrocephError(error, "STATE_CORRUPT")) throw error;
      await this.#giveUp(messageOf(error));
    });
    // An order to vote anew comes after the old data is set aside.
    this.#beginning = begun.catch(() => undefined);
    return begun;
  }

  /**
   * Go on alone with the data of this voter, as the only member of etcd, and number decisions with this generation.
   * For the guided recovery, and for the one that is left of two voters: that one says what must still hold of its etcd
   * once nobody reaches it, and what is remembered with the new vote. Run again after a crash it completes. Throws
   * NOT_READY without a vote, or when that does not hold: then nothing has changed.
   */
  async recover(
    generation: number,
    survivor?: { readonly isStill: (etcd: OwnEtcd) => boolean; readonly remember: () => void },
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
        return survivor === undefined || survivor.isStill(await ownEtcd(this.#runtime, client));
      });
      if (survivor !== undefined && !isStill) return false;
      // From here on no start of this etcd decides anything under an earlier generation.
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

  /** What the own etcd says without asking the others; null on a member that has none. */
  async etcd(): Promise<OwnEtcd | null> {
    return this.#parts === null ? null : ownEtcd(this.#runtime, this.#parts.client);
  }

  /** What the journal has decided about this vote. */
  applyJournal(): void {
    const { journal, self, deps } = this.#runtime;
    // What the journal has said so far is about to be overtaken by what an operator declared here.
    if (recoveryRequestOf(this.#runtime) !== null) return;
    const isVoter = deps.store.get(recordKey) !== undefined || this.lost !== null;
    if (isVoter && !this.#runtime.voters().includes(self) && hasLostVoterRole(journal.entries(), self)) {
      this.#endVoting("this node's voter role was removed");
    }
  }

  /** The etcd ended for good while it ran, or is no longer needed. */
  #endVoting(reason: string): void {
    this.#ending = this.#ending
      // One that is just beginning to vote has no parts yet, and would run on what is taken away beneath it.
      .then(() => this.#beginning)
      .then(() => this.#stopParts())
      .then(() => this.#giveUp(reason))
      .catch((error) =>
        this.#runtime.deps.log.error(
          { error: messageOf(error) },
          "could not finish removing this node's voter role",
        ),
      );
  }

  /** Set the data aside, remember the loss, and tell of it. */
  async #giveUp(reason: string): Promise<void> {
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
    log.error({ reason }, "this voter's etcd cannot continue with its current data");
    store.put(lostKey, reason);
    await this.#etcd?.setDataAside(new Date(now()));
    this.#publishLoss();
  }

  /** Remove what a vote left that was taken away. It holds the cluster's own key, which is the voters' alone. */
  async #clear(): Promise<void> {
    const { store } = this.#runtime.deps;
    if (store.get(clearKey) !== true) return;
    const dir = join(this.#runtime.options.settings.stateDir, "etcd");
    // An etcd that has just ended may have files in flight.
    await rm(dir, { recursive: true, force: true, maxRetries: 10, retryDelay: 100 });
    store.delete(clearKey);
  }

  /** Told again and again while it lasts, as news among members may be lost. */
  #publishLoss(): void {
    clearInterval(this.#lossTimer);
    const lost = this.#parts?.audit.needsReplacement ?? this.lost !== null;
    this.#runtime.publishVoteLoss(lost);
    if (!lost) return;
    this.#lossTimer = setInterval(() => this.#runtime.publishVoteLoss(true), repeatMs);
    this.#lossTimer.unref();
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
      onLost: (reason) => this.#endVoting(reason),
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
