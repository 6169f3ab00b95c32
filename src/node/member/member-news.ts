import type { PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import { fieldsOf } from "../../ids/json.ts";
import type { MemberContext } from "./member-context.ts";

/** Nothing to be shown: a reason for the others to look. */
type Hint = "ceph" | "lease";

/** What members tell each other in a word, and nobody keeps. */
export class MemberNews {
  readonly #member: MemberContext;
  readonly #lostVoters = new Set<PeerId>();
  #cephChanges = 0;

  constructor(member: MemberContext) {
    this.#member = member;
  }

  /** Voters that told of the loss of their etcd's data, until they vote again. */
  get lostVoters(): ReadonlySet<PeerId> {
    return this.#lostVoters;
  }

  /** Grows with every change in Ceph's maps that this node hears of. */
  get cephChanges(): number {
    return this.#cephChanges;
  }

  cephChanged(): void {
    this.#cephChanges += 1;
    this.#member.wake("ceph");
  }

  hint(what: Hint): void {
    this.#member.mesh.publish("events", { v: 1, hint: what }).catch(() => undefined);
  }

  /** A hint, or an event of another member. */
  eventHeard(from: PeerId, body: Json): void {
    const { cephView, quorum, relay } = this.#member;
    const { hint } = fieldsOf(body);
    if (hint === "ceph") {
      cephView.refresh();
      this.cephChanged();
    } else if (hint === "lease") quorum.refresh();
    else relay.hear(from, body);
  }

  voteHeard(from: PeerId, body: Json): void {
    if (body === null || typeof body !== "object" || Array.isArray(body)) return;
    const before = this.#lostVoters.has(from);
    if (body.lost === true) this.#lostVoters.add(from);
    else this.#lostVoters.delete(from);
    if (this.#lostVoters.has(from) === before) return;
    if (!before) this.#member.clusterEvents.voterLost(from);
    this.#member.wake("seat");
  }
}
