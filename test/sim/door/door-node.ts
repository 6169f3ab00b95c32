import type { PeerId } from "#ids/ids.ts";
import { Roster } from "#mesh/host/roster.ts";
import { type MemberCertificate, signerOf, type Tombstone } from "#mesh/identity/certificate.ts";
import { type KeyStep, keyChainOf } from "#mesh/identity/succession.ts";
import type { Contact, LobbyRequest } from "#mesh/lobby/messages.ts";
import type { Context, IntroducedMember, MemberView } from "#mesh/membership/context.ts";
import { LobbyResponder, type LobbyResponderEvents } from "#mesh/membership/lobby-responder.ts";
import { Introductions } from "#node/member/admission/introductions.ts";
import { meshMembers } from "#node/member/network/mesh-members.ts";
import type { Membership } from "#state/journal/members.ts";
import type { MembersJournal } from "./members-journal.ts";

export interface DoorGuards {
  /** The mesh refuses, at the handshake, whoever is not on the roster. */
  readonly gater: boolean;
  /** A removal is remembered for good: as a tombstone in every copy of the journal. */
  readonly tombstone: boolean;
  /** Only the journal makes a member; without it, a certificate does. */
  readonly journal: boolean;
  /** The cluster's key is replaced once somebody who has had it is removed. */
  readonly key: boolean;
}

export const allDoorGuards: DoorGuards = { gater: true, tombstone: true, journal: true, key: true };

interface DoorNodeDeps {
  readonly journal: MembersJournal;
  readonly guards: DoorGuards;
  readonly contacts: readonly Contact[];
  readonly now: () => number;
  /** Whether there is a connection with that member now. */
  readonly isLinked: (node: DoorNode, peer: PeerId) => boolean;
  /** There may be news in the journal: ask a member that is connected. */
  readonly pull: (node: DoorNode) => void;
}

/** A node with both its doors: the real lobby's answers, roster and membership; only their wires are simulated. */
export class DoorNode {
  readonly peer: PeerId;
  readonly name: string;
  readonly address: string;
  certificate: MemberCertificate;
  readonly lobby: LobbyResponder;
  readonly roster: Roster;
  /** Decisions in this node's copy of the journal. */
  head: number;
  /** Follows neither tombstones nor anything else: its key is in other hands. */
  rogue = false;
  guards: DoorGuards;
  readonly #deps: DoorNodeDeps;
  readonly #introductions: Introductions;

  constructor(
    self: { peer: PeerId; name: string; address: string; certificate: MemberCertificate; head: number },
    deps: DoorNodeDeps,
  ) {
    const { peer, name, address, certificate, head } = self;
    this.peer = peer;
    this.name = name;
    this.address = address;
    this.certificate = certificate;
    this.head = head;
    this.guards = deps.guards;
    this.#deps = deps;
    this.#introductions = new Introductions(deps.now);
    this.roster = new Roster(peer);
    this.lobby = new LobbyResponder(this.#context(), {} as LobbyResponderEvents);
    this.apply();
  }

  knock(from: DoorNode): "ok" | "refused" {
    const request: LobbyRequest = {
      v: 1,
      kind: "introduce",
      certificate: from.certificate as unknown as Extract<LobbyRequest, { kind: "introduce" }>["certificate"],
      meshPort: 7444,
      succession: [...from.succession()],
    };
    const reply = this.lobby.answer({ peer: from.peer, address: from.address }, request);
    return JSON.stringify(reply).includes('"ok":true') ? "ok" : "refused";
  }

  succession(): readonly KeyStep[] {
    return this.#deps.journal.keys(this.head).succession;
  }

  /** The copy has grown. */
  learn(head: number): void {
    this.head = Math.max(this.head, head);
    this.apply();
  }

  /** As the daemon does when its journal has changed. */
  apply(): void {
    const { members, tombstones } = this.copy();
    this.linked();
    const { inUse } = this.#deps.journal.keys(this.head);
    if (!this.rogue && members.has(this.peer) && signerOf(this.certificate) !== inUse) {
      this.certificate = this.#deps.journal.renewed(this.certificate);
    }
    const { contacts } = this.#introductions;
    const mesh = meshMembers({
      self: this.peer,
      contacts: this.#deps.contacts,
      introduced: contacts,
      admitted: this.guards.journal ? this.#introductions.members(inUse) : contacts,
      members: members.keys(),
      tombstones: tombstones.keys(),
      nodes: {},
      network: null,
    });
    for (const peer of mesh.denied) this.roster.deny(peer);
    this.roster.setMembers(mesh.members);
  }

  /** A connection has come or gone. Here the three members that were there first vote. */
  linked(): void {
    const voters = [...this.copy().members.keys()].slice(0, 3);
    const known = voters.length > 0 ? voters : this.#deps.contacts.map(({ peer }) => peer);
    const there = known.filter((peer) => peer === this.peer || this.#deps.isLinked(this, peer));
    this.#introductions.reach(there.length * 2 > known.length);
  }

  /** What it makes of its copy: without tombstones a removal is only an absence. */
  copy(): Membership {
    const known = this.#deps.journal.membership(this.head);
    return this.guards.tombstone ? known : { ...known, tombstones: new Map<PeerId, Tombstone>() };
  }

  /** Whether its copy holds the removal of this peer, whatever it makes of that. */
  knowsRemoved(peer: PeerId): boolean {
    return this.#deps.journal.membership(this.head).tombstones.has(peer);
  }

  #context(): Context {
    const view: MemberView = {
      clusterName: "sim",
      meshPort: 7444,
      journalStatus: (peer) => ({
        head: { generation: 1, revision: this.head },
        certificate: this.copy().members.get(peer)?.certificate ?? null,
        tombstone: this.copy().tombstones.get(peer) ?? null,
        admission: null,
        denied: false,
      }),
      succession: () => this.succession(),
      contacts: () => [],
      introduced: (fellow) => this.#introduced(fellow),
      isMember: (peer) => this.roster.admits(peer),
      honourToken: () => false,
      connected: () => true,
    };
    const certificate = (): MemberCertificate => this.certificate;
    const current = {
      state: "member",
      get certificate() {
        return certificate();
      },
    };
    // As much of a node as answering an introduction takes.
    return { self: this.peer, record: { current }, memberView: () => view } as unknown as Context;
  }

  #introduced({ certificate, address, meshPort, succession }: IntroducedMember): void {
    const { peer } = certificate;
    if (this.copy().tombstones.has(peer)) return;
    const keys = keyChainOf(certificate, succession);
    this.#introductions.note({ peer, addresses: [address], port: meshPort }, keys);
    if (this.roster.admits(peer)) return;
    this.apply();
    this.#deps.pull(this);
  }
}
