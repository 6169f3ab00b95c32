import { mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { type PeerId, peerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { generateKeyPair, type KeyPair, verifyWithClusterKey } from "#mesh/identity/cluster-key.ts";
import { JournalCopy } from "#state/journal/journal-copy.ts";
import { JournalSync } from "#state/journal/journal-sync.ts";
import { hashOf } from "#state/journal/record.ts";
import type { JournalRecord } from "#state/journal/types.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { key, RecordChain } from "#test/support/journal-records.ts";
import { silent } from "#test/support/simulated-voter.ts";
import { Random } from "#test/support/virtual-time.ts";

interface Member {
  readonly peer: PeerId;
  readonly store: LocalStore;
  readonly copy: JournalCopy;
  readonly sync: JournalSync;
}

const members = 5;
const voters = 2;
const events = 60;

/**
 * Members copy the journal from each other. Who had a vote was removed, keeps the keys that it knew, and is admitted
 * again: asked for the journal it continues what it has with decisions that nobody made. Now and then a voter of the
 * release before writes, which seals nothing. With `guard` off everybody is believed as a voter is.
 */
export async function sealStory(seed: number, guard: boolean): Promise<string[]> {
  const folder = mkdtempSync(join(tmpdir(), "seals-"));
  const world = new SealWorld(new Random(seed), guard, folder);
  try {
    await world.run();
    return world.violations;
  } finally {
    world.close();
    rmSync(folder, { recursive: true, force: true });
  }
}

class SealWorld {
  readonly violations: string[] = [];
  readonly #random: Random;
  readonly #truth = new RecordChain();
  readonly #members: Member[] = [];
  /** What the one that was removed knows. */
  #known: (KeyPair | null)[] = [];
  /** What members have once they let it in again. */
  #admitted = 0;
  #lies: readonly JournalRecord[] | null = null;

  constructor(random: Random, guard: boolean, folder: string) {
    this.#random = random;
    for (let n = 0; n < members; n += 1) {
      const peer = peerId(`12D3KooW${"cdefg".charAt(n).repeat(44)}`);
      const store = LocalStore.open(join(folder, `${n}.db`));
      const proofs = { certificate: () => undefined, tombstone: () => undefined };
      const copy = new JournalCopy(
        { cluster: key.id, clusterKey: key.publicKey },
        { store, verify: verifyWithClusterKey, proofs, log: silent },
      );
      copy.open();
      const sync = new JournalSync(
        {},
        {
          copy,
          connected: () => [],
          isVoter: (other) => !guard || this.#members.findIndex((one) => one.peer === other) < voters,
          publishHead: () => undefined,
          log: silent,
          request: async (other, question) => this.#answer(other, question),
        },
      );
      this.#members.push({ peer, store, copy, sync });
    }
  }

  close(): void {
    for (const { store } of this.#members) store.close();
  }

  async run(): Promise<void> {
    this.#truth.open();
    this.#removeVoter();
    for (let event = 0; event < events && this.violations.length === 0; event += 1) await this.#happen();
    this.#lies = null;
    for (const member of this.#members) {
      this.#hearVoters();
      await this.#pull(member, this.#random.pick(this.#members.slice(0, voters)));
      const head = member.copy.head()?.revision;
      if (head !== this.#truth.records.length) {
        this.violations.push(`a member is left behind at ${head} of ${this.#truth.records.length}`);
      }
    }
  }

  async #happen(): Promise<void> {
    const any = this.#random.pick(this.#members);
    switch (this.#random.whole(0, 9)) {
      case 0:
        return this.#removeVoter();
      case 1:
        return this.#decideUnsealed();
      case 2:
      case 3:
        this.#truth.open();
        return;
      case 4:
        return this.#hearVoters();
      case 5:
      case 6:
        return this.#lie(any);
      default:
        return this.#pull(any, this.#random.pick(this.#members));
    }
  }

  /** It knows every key but the one that takes their place. Then it is admitted, under another name. */
  #removeVoter(): void {
    this.#known.push(this.#truth.successor);
    this.#truth.replaceKey();
    this.#truth.open({ kind: "member.admit" });
    this.#admitted = this.#truth.records.length;
  }

  #decideUnsealed(): void {
    const { successor } = this.#truth;
    this.#truth.successor = null;
    this.#truth.open();
    this.#truth.successor = successor;
  }

  #hearVoters(): void {
    for (const { copy } of this.#members.slice(0, voters)) copy.append(this.#truth.records);
  }

  /** The answer of the one that was removed: the journal up to somewhere, and what it makes of it. */
  async #lie(victim: Member): Promise<void> {
    const head = victim.copy.head()?.revision ?? 0;
    // Before, its connection is refused.
    if (head < this.#admitted) return;
    const from = this.#random.chance(0.5) ? head : this.#random.whole(1, head);
    const forged = new RecordChain(this.#truth.records.slice(0, from));
    forged.generation = from < head ? 2 : 1;
    forged.successor = this.#random.pick(this.#known);
    if (this.#random.chance(0.5)) forged.replaceKey(generateKeyPair());
    for (let more = this.#random.whole(1, 3); more > 0; more -= 1)
      forged.open({ reason: "nobody decided it" });
    this.#lies = forged.records;
    await this.#pull(victim, this.#random.pick(this.#members.slice(voters)));
    this.#lies = null;
  }

  async #pull(member: Member, other: Member): Promise<void> {
    if (member === other) return;
    const all = { generation: 9, revision: 1 };
    await member.sync.reach(other.peer, all, new AbortController().signal);
    const head = member.copy.head()?.revision ?? 0;
    const real = this.#truth.records[head - 1];
    if (head > 0 && (real === undefined || hashOf(real) !== member.copy.hashAt(head))) {
      this.violations.push(`a member takes record ${head}, which nobody decided`);
    }
  }

  async #answer(peer: PeerId, question: Json): Promise<Json> {
    const lies = this.#lies;
    if (lies !== null) {
      const { after, hash } = question as { after: number; hash: string };
      const known = lies[after - 1];
      const diverged = known !== undefined && hashOf(known) !== hash;
      const { generation = 1, revision = 0 } = lies.at(-1) ?? {};
      const records = diverged ? [] : lies.slice(after, after + 200);
      return { head: { generation, revision }, diverged, records } as unknown as Json;
    }
    const asked = this.#members.find((one) => one.peer === peer);
    return asked?.sync.handle(peer, question) ?? null;
  }
}
