import { entryId, handle, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import {
  type MemberCertificate,
  signCertificate,
  signTombstone,
  verifyCertificate,
  verifyTombstone,
} from "#mesh/identity/certificate.ts";
import { type ClusterKey, generateClusterKey, generateKeyPair } from "#mesh/identity/cluster-key.ts";
import { type KeyStep, signKeyStep } from "#mesh/identity/succession.ts";
import { keyReplacementOf, successionOf } from "#node/member/cluster-facts.ts";
import { admitKind, type Membership, membershipOf, removeKind } from "#state/journal/members.ts";
import { replaceKeyKind } from "#state/journal/seals.ts";
import type { Entry } from "#state/journal/types.ts";

/** The admissions and removals that a cluster has decided; a member's copy is a prefix of it. */
export class MembersJournal {
  /** As the voters have it now. */
  key: ClusterKey = generateClusterKey();
  readonly #replacesKey: boolean;
  readonly #entries: Entry[] = [];
  readonly #prefixes = new Map<number, Membership>();

  constructor(replacesKey: boolean) {
    this.#replacesKey = replacesKey;
  }

  get length(): number {
    return this.#entries.length;
  }

  admit(peer: PeerId, name: string): MemberCertificate {
    const member = { peer, handle: handle(name), generation: 1, decision: this.length + 1 };
    const certificate = signCertificate(member, this.key);
    this.#decide(admitKind, { peer, name, handle: name }, { certificate: { ...certificate } });
    return certificate;
  }

  /** What a voter that was removed can sign for anybody: it has kept the cluster's key as it was. */
  forged(peer: PeerId, name: string, kept: ClusterKey): MemberCertificate {
    return signCertificate({ peer, handle: handle(name), generation: 9, decision: 9 }, kept);
  }

  /** What any voter signs for a member that asks. */
  renewed({ peer, handle: given, generation, decision }: MemberCertificate): MemberCertificate {
    return signCertificate({ peer, handle: given, generation, decision }, this.key);
  }

  remove(peer: PeerId, name: string): void {
    const member = { peer, handle: handle(name), generation: 1, decision: this.length + 1 };
    this.#decide(removeKind, { peer }, { tombstone: { ...signTombstone(member, this.key) } });
    if (!this.#replacesKey) return;
    const successor = generateKeyPair();
    const step = signKeyStep(this.key.successor ?? this.key, successor.publicKey);
    this.#decide(replaceKeyKind, { removed: [peer] }, { step });
    this.key = { ...this.key, successor };
  }

  /** What a copy with the first `head` decisions says of the cluster's keys. */
  keys(head: number): { readonly inUse: string; readonly succession: readonly KeyStep[] } {
    const entries = this.#entries.slice(0, head);
    return {
      inUse: keyReplacementOf(entries)?.publicKey ?? this.key.publicKey,
      succession: successionOf(entries),
    };
  }

  /** What a copy with the first `head` decisions says. */
  membership(head: number): Membership {
    const read = this.#prefixes.get(head) ?? this.#read(head);
    this.#prefixes.set(head, read);
    return read;
  }

  #read(head: number): Membership {
    const expected = { cluster: this.key.id };
    return membershipOf(this.#entries.slice(0, head), {
      certificate: (value) => verifyCertificate(value, expected),
      tombstone: (value) => verifyTombstone(value, expected),
    });
  }

  #decide(kind: string, body: Json, result: Json): void {
    const number = { generation: 1, revision: this.length + 1 };
    this.#entries.push({
      id: entryId(`${number.revision}-${kind}`),
      kind,
      body,
      agent: null,
      state: "done",
      number,
      handed: false,
      result,
      reason: "simulated",
      openedAt: "2026-01-01T00:00:00.000Z",
      closedAt: "2026-01-01T00:00:00.000Z",
      openedNumber: number,
    });
  }
}
