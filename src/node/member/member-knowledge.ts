import { derived } from "#ids/derived.ts";
import type { Fsid, Handle, PeerId } from "#ids/ids.ts";
import { addressIn, reachableAddresses } from "../network/interface-facts.ts";
import { fsidOf, networksOf, votersOf } from "./cluster-facts.ts";
import { isMaintained } from "./maintained.ts";
import type { MemberContext } from "./member-context.ts";
import { monitorOutBy } from "./monitors/own-monitor.ts";

/** The state that a member derives from its journal, its document and presence. */
export abstract class MemberKnowledge {
  abstract readonly self: PeerId;
  abstract readonly handle: Handle;
  abstract readonly options: MemberContext["options"];
  abstract readonly deps: MemberContext["deps"];
  abstract readonly presence: MemberContext["presence"];
  abstract readonly document: MemberContext["document"];
  abstract readonly journal: MemberContext["journal"];
  abstract readonly journalSync: MemberContext["journalSync"];
  abstract readonly cephView: MemberContext["cephView"];

  /** The voters according to the journal. Until the journal has arrived, only a founder lists itself. */
  voters(): PeerId[] {
    const voters = [...derived(this.journal.entries(), votersOf)];
    return voters.length === 0 && this.options.founded !== null ? [this.self] : voters;
  }

  publicNetwork(): string | null {
    return networksOf(this.journal.entries())?.publicNetwork ?? this.options.founded?.publicNetwork ?? null;
  }

  /** A member's address in the public network; null if it has published none. */
  publicAddress(peer: PeerId): string | null {
    const network = this.publicNetwork();
    if (network === null) return null;
    return addressIn(this.addressesOf(peer), network);
  }

  /** All addresses that a member has published. */
  addressesOf(peer: PeerId): readonly string[] {
    if (peer === this.self) return reachableAddresses(this.deps.interfaces());
    return this.document.view().nodes[peer]?.addresses ?? [];
  }

  /** Whether a member is unreachable for a reason other than maintenance. */
  isGone(peer: PeerId): boolean {
    const handle = this.journal.members().get(peer)?.handle;
    return (
      peer !== this.self &&
      this.presence.stateOf(peer) === "failed" &&
      (handle === undefined || !isMaintained(this, handle))
    );
  }

  /** Whether every other member has reported the head of its journal since this daemon started. */
  get hasHeardAll(): boolean {
    const others = [...this.journal.members().keys()].filter((peer) => peer !== this.self);
    return others.every((peer) => this.journalSync.hasHeard(peer));
  }

  /**
   * False if this node's copy of the journal shows that this node's monitor was removed. The monitor must not start
   * then.
   */
  get mayHaveMonitor(): boolean {
    return monitorOutBy(this.journal.entries(), this.handle) === null;
  }

  /** Resolves with Ceph's UUID once its monitors answer. `onWait` is called before each wait, and may end it by throwing. */
  async whenCephAnswers(onWait: () => void, signal: AbortSignal): Promise<Fsid> {
    for (;;) {
      const fsid = fsidOf(this.journal.entries());
      if (fsid !== null && this.cephView.answers) return fsid;
      onWait();
      if (fsid !== null) this.cephView.refresh();
      await this.deps.events.next(signal, 1_000);
    }
  }
}
