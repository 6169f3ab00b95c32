import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import { signWithClusterKey } from "#mesh/identity/cluster-key.ts";
import type { EtcdFacts } from "#state/document/cluster-document.ts";
import type { EtcdApi } from "#state/etcd/etcd-api.ts";
import type { Damage } from "#state/journal/damage.ts";
import { auditJournal } from "#state/journal/journal-audit.ts";
import { recordDomain } from "#state/journal/record.ts";
import { isLeaseIntact, leaseKey } from "#state/lease/lease-value.ts";
import { Poller } from "../../poller.ts";
import { expelledBy } from "../admission/expulsions.ts";
import { everyVoter, successionOf } from "../cluster-facts.ts";
import type { MemberContext } from "../member-context.ts";
import type { ClusterKeys } from "./cluster-keys.ts";
import { SecretAudit } from "./secret-audit.ts";

type Member = Pick<
  MemberContext,
  "deps" | "document" | "handle" | "journal" | "lostVoters" | "options" | "presence" | "self" | "voters"
>;

export interface EtcdAuditDeps {
  readonly etcd: EtcdApi;
  readonly keys: ClusterKeys;
  readonly resign: () => void;
  /** Called when `facts` or `needsReplacement` has changed. */
  readonly onChange: () => void;
}

/**
 * The interval between full audits, which also check old journal records and finished decisions. Only a restore reads
 * those values, so a long interval is enough. A full audit also runs before each backup.
 */
const fullAuditEveryMs = 6 * 3_600_000;
const mostNamedKeys = 5;

/**
 * Finds damaged values in this voter's etcd, and rewrites each value whose correct content is known. A database that
 * has corrupted one value may have more damage than the audit can detect. After any damage, the voter therefore gives
 * up the lease and asks to be replaced, unless that would put the quorum at risk. The voter's etcd keeps voting until
 * the leader has removed it.
 */
export class EtcdAudit extends Poller {
  protected readonly everyMs = 10_000;
  readonly #member: Member;
  readonly #deps: EtcdAuditDeps;
  readonly #secrets: SecretAudit;
  #fullAuditAt: number | null = null;
  #unrepaired: readonly string[] = [];
  #wasDamaged = false;
  #isKeyLost = false;
  #needsReplacement = false;

  constructor(member: Member, deps: EtcdAuditDeps) {
    super();
    this.#member = member;
    this.#deps = deps;
    this.#secrets = new SecretAudit(member, deps.etcd, deps.keys);
  }

  get needsReplacement(): boolean {
    return this.#needsReplacement;
  }

  /** A voter with a damaged database leads only if no other voter can. */
  get mayLead(): boolean {
    return !this.#wasDamaged || !this.#otherVoters().some((peer) => this.#canLead(peer));
  }

  /** What this voter publishes about damage in its etcd; undefined if there is none. */
  get facts(): EtcdFacts | undefined {
    const damaged = this.#unrepaired.slice(0, mostNamedKeys).map((key) => key.slice(0, 200));
    return damaged.length > 0 || this.#isKeyLost ? { damaged, keyLost: this.#isKeyLost } : undefined;
  }

  /** Checks and repairs every value now. Returns false if damage remains, or if the audit could not finish. */
  async checkAll(): Promise<boolean> {
    await this.pollNow();
    this.#fullAuditAt = null;
    await this.pollNow();
    return this.#fullAuditAt !== null && this.#unrepaired.length === 0;
  }

  /**
   * Audits etcd before a backup, and throws BACKUP_REFUSED if damage remains. Backups are rotated, so a damaged backup
   * would push out an older, intact backup that is needed to repair the damage.
   */
  async checkForBackup(): Promise<void> {
    await this.checkAll();
    if (this.#unrepaired.length === 0) return;
    throw new MicrocephError(
      "BACKUP_REFUSED",
      "this voter's etcd holds damaged values, which the backup would contain",
      {
        hint: "Keep your earlier backups. Run `microceph doctor`, or make the backup on another voter.",
      },
    );
  }

  protected async poll(signal: AbortSignal): Promise<void> {
    const state = (): string => JSON.stringify([this.facts, this.#needsReplacement]);
    const before = state();
    try {
      await this.#audit(signal);
    } catch (error) {
      this.#member.deps.log.debug(
        { error: messageOf(error) },
        "could not check this voter's etcd for damage",
      );
    }
    if (signal.aborted) return;
    this.#needsReplacement = this.#wasDamaged && this.#shouldBeReplaced();
    if (!this.#needsReplacement && this.#unrepaired.length === 0) this.#wasDamaged = false;
    if (!this.mayLead) this.#deps.resign();
    if (state() !== before) this.#deps.onChange();
  }

  async #audit(signal: AbortSignal): Promise<void> {
    const { log, steadyNow } = this.#member.deps;
    const isFull = this.#fullAuditAt === null || steadyNow() - this.#fullAuditAt > fullAuditEveryMs;
    let found = await this.#find(isFull, signal);
    for (const { key, repair, isCommitted } of found) {
      if (!isCommitted) this.#wasDamaged = true;
      if (!this.#unrepaired.includes(key)) {
        const advice = "check the memory and the system disk of";
        log.error(
          { key, canRepair: repair !== null },
          isCommitted
            ? `the newest decision has an invalid signature and is being signed again; ${advice} the previous leader`
            : `a value in this voter's etcd is damaged; ${advice} this host`,
        );
      }
      await repair?.().catch((error: unknown) =>
        log.warn({ key, error: messageOf(error) }, "could not repair a damaged value in etcd"),
      );
    }
    if (found.some(({ repair }) => repair !== null)) found = await this.#find(isFull, signal);
    this.#unrepaired = found.map(({ key }) => key);
    // Record the full audit as done only if every repairable value has been repaired. A repair can fail if a new
    // decision was written at the same time. The full audit must then run again, because the routine audit does not
    // check old journal records.
    if (isFull && found.every(({ repair }) => repair === null)) this.#fullAuditAt = steadyNow();
  }

  /**
   * Finds the damaged values in etcd. Secrets are listed first, so that they are repaired first: repairing a journal
   * record may need the cluster's signing key, which is one of the secrets.
   */
  async #find(isFull: boolean, signal: AbortSignal): Promise<Damage[]> {
    const { journal, options } = this.#member;
    const { etcd, keys } = this.#deps;
    const { damage, isSuccessorLost } = await this.#secrets.check(signal);
    // The cluster's key also counts as lost if the chain of successor keys is broken. Each successor key must be signed
    // by the key before it. If that earlier key was lost, the signature is missing, and members do not accept what the
    // successor key signs.
    const steps = successionOf(journal.entries());
    this.#isKeyLost =
      isSuccessorLost || steps.slice(1).some(({ before }, index) => before !== steps[index]?.key);
    const signRecord = async (text: string): Promise<string> =>
      signWithClusterKey(await keys.read(), recordDomain, text);
    const [lease] = (await etcd.range(leaseKey, { signal })).kvs;
    const cluster = options.cluster.id;
    const records = await auditJournal({ cluster, etcd, copy: journal, signRecord, signal }, isFull);
    // The lease value counts as damaged if it names a holder that has never been a voter. The audit above has brought
    // this node's journal up to date, so the journal lists every voter. The exception is a damaged journal record,
    // which may hide a newer voter. While any record is damaged, every holder is therefore accepted.
    const isVoter = (peer: PeerId): boolean =>
      peer === this.#member.self || records.length > 0 || everyVoter(journal.entries()).has(peer);
    if (lease === undefined || isLeaseIntact(lease, isVoter)) return [...damage, ...records];
    // A damaged lease value is repaired by revoking the lease. That is always safe, and the next leader writes a new
    // value.
    return [...damage, ...records, { key: leaseKey, repair: () => etcd.leaseRevoke(lease.lease) }];
  }

  #shouldBeReplaced(): boolean {
    const others = this.#otherVoters();
    // If all damage was repaired, replacing this voter's etcd is only a precaution. Request the replacement then only
    // if there are at least two other voters and all of them are healthy.
    if (this.#unrepaired.length === 0)
      return others.length >= 2 && others.every((peer) => this.#canLead(peer));
    // Request the replacement only while all other voters are voting. etcd refuses to remove a running member while
    // another member is down. The decision to replace this voter would then stay open, and block all other changes of
    // voters.
    const { presence, lostVoters } = this.#member;
    const isVoting = (peer: PeerId): boolean =>
      presence.stateOf(peer) === "alive" && (!lostVoters.has(peer) || this.#reportsDamage(peer));
    return others.length > 0 && others.every(isVoting);
  }

  #otherVoters(): PeerId[] {
    return this.#member.voters().filter((peer) => peer !== this.#member.self);
  }

  #reportsDamage(peer: PeerId): boolean {
    return (this.#member.document.view().nodes[peer]?.etcd?.damaged.length ?? 0) > 0;
  }

  #canLead(peer: PeerId): boolean {
    const { presence, lostVoters, journal } = this.#member;
    // Do not count another damaged voter as a possible leader. Otherwise two damaged voters would each give up the
    // lease in favour of the other, and neither would lead.
    if (this.#reportsDamage(peer)) return false;
    return (
      presence.stateOf(peer) === "alive" && !lostVoters.has(peer) && !expelledBy(journal.entries()).has(peer)
    );
  }
}
