import type { PeerId } from "#ids/ids.ts";
import { keyChainOf } from "#mesh/identity/succession.ts";
import type { IntroducedMember } from "#mesh/membership/context.ts";
import { Overlay } from "#mesh/overlay/overlay.ts";
import { isOffline } from "#mesh/presence/presence-member.ts";
import { formatFor } from "#version/formats.ts";
import { Introductions } from "../admission/introductions.ts";
import { keyInUse, votersAndLearners } from "../cluster-facts.ts";
import { formatOf } from "../formats/member-format.ts";
import type { MemberContext } from "../member-context.ts";
import { meshMembers } from "./mesh-members.ts";

/** Decides which peers the mesh accepts, and which members connect to each other directly. */
export class MemberLinks {
  readonly #member: MemberContext;
  readonly #onMembers: () => void;
  readonly #introductions: Introductions;
  #members: readonly PeerId[] = [];
  #linking = false;
  /** A fingerprint of the facts from which the current links were computed. */
  #linkedFor = "";

  constructor(member: MemberContext, onMembers: () => void) {
    this.#member = member;
    this.#onMembers = onMembers;
    this.#introductions = new Introductions(member.deps.steadyNow);
  }

  /** This node and all peers that the mesh accepts. */
  get members(): readonly PeerId[] {
    return this.#members;
  }

  introduce({ certificate, address, meshPort, succession }: IntroducedMember): void {
    const { journal, journalSync, mesh } = this.#member;
    const { peer } = certificate;
    if (journal.tombstones().has(peer)) return;
    const keys = keyChainOf(certificate, succession);
    this.#introductions.note({ peer, addresses: [address], port: meshPort }, keys);
    if (this.#members.includes(peer)) {
      if (meshPort !== null) mesh.dialHint(peer, [address], meshPort);
      return;
    }
    this.follow();
    const linked = mesh.connected();
    const voters = this.#member.voters();
    const request = linked.find((one) => voters.includes(one)) ?? linked[0];
    if (request !== undefined) journalSync.ask(request);
  }

  /** Updates the accepted peers from the current journal. */
  follow(): void {
    const { self, options, journal, document, mesh, presence } = this.#member;
    this.#introductions.reach(this.#reachesMajority());
    const { members, denied } = meshMembers({
      self,
      contacts: options.contacts,
      introduced: this.#introductions.contacts,
      admitted: this.#introductions.members(keyInUse(this.#member)),
      members: journal.members().keys(),
      tombstones: journal.tombstones().keys(),
      nodes: document.view().nodes,
      network: this.#member.publicNetwork(),
    });
    for (const peer of denied) mesh.deny(peer);
    mesh.setMembers(members);
    presence.setMembers([...members.keys()]);
    this.#members = [...new Set([self, ...members.keys()])];
    this.#onMembers();
    this.link();
  }

  /** Called when a connection has opened or closed. */
  connectionChanged(): void {
    const wasStranded = this.#introductions.isStranded;
    this.#introductions.reach(this.#reachesMajority());
    // Update the set of accepted peers only after this connection event has been handled, because the update may close
    // other connections.
    if (wasStranded !== this.#introductions.isStranded) queueMicrotask(() => this.follow());
  }

  /** Computes the direct links from the members, the voters and presence. Every member reaches the same result. */
  link(): void {
    if (this.#linking) return;
    this.#linking = true;
    // Compute the links in a microtask, to avoid recursion. Setting a new overlay can change a member's presence, and
    // every change of presence calls `link` again.
    queueMicrotask(() => {
      this.#linking = false;
      const { journal, mesh, presence } = this.#member;
      const down = [...presence.view()].filter(([, { state }]) => isOffline(state));
      const voters = votersAndLearners(journal.entries());
      const facts = { members: this.#members, voters, down: new Set(down.map(([peer]) => peer)) };
      const named = [facts.members, facts.voters, facts.down].map((peers) => [...peers].sort().join(" "));
      const allowsSlowLinks = formatOf(this.#member) >= formatFor.slowHeartbeats;
      const fingerprint = [...named, allowsSlowLinks].join("\n");
      if (fingerprint === this.#linkedFor) return;
      this.#linkedFor = fingerprint;
      const overlay = new Overlay({ ...facts, allowsSlowLinks });
      mesh.setOverlay(overlay, (peer) => presence.stateOf(peer) === "alive");
      presence.setOverlay(overlay);
    });
  }

  /**
   * Whether this node can learn of new decisions, which requires that it reaches a majority of the voters. A new member
   * that does not know the voters yet only needs to reach one of the contacts that it received with its admission.
   */
  #reachesMajority(): boolean {
    const { self, mesh, options } = this.#member;
    const isThere = (peer: PeerId): boolean => peer === self || mesh.reaches(peer);
    const voters = this.#member.voters();
    if (voters.length === 0) return options.contacts.some(({ peer }) => isThere(peer));
    return voters.filter(isThere).length * 2 > voters.length;
  }
}
