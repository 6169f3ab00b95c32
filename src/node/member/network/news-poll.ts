import { z } from "zod";
import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { Poller } from "../../poller.ts";
import type { MemberContext } from "../member-context.ts";
import type { MemberNews } from "./member-news.ts";
import { methods } from "./member-rpc.ts";

const deadlineMs = 5_000;
/**
 * Limits for one polling round. `membersInTurn` is the number of members that are polled in rotation.
 * `mostRenewedReports` is the maximum number of members that are polled because their lobby report is overdue. The
 * limits keep the cost of a round independent of the cluster's size.
 */
const membersInTurn = 4;
const mostRenewedReports = 8;

const newsSchema = z.looseObject({
  lost: z.boolean(),
  votes: z.boolean(),
  slowDisk: z.unknown().optional(),
  fullDisk: z.unknown().optional(),
  neighbours: z.array(z.custom<Json>()),
  eventHead: z.int().min(0),
});

/**
 * Polls other members for the information that they gossip, in case the gossip was lost. Each member answers with
 * `MemberNews.own`: whether it has lost its etcd data, the nodes in its lobby, and the number of its newest event.
 */
export class NewsPoll extends Poller {
  protected readonly everyMs = 10_000;
  readonly #member: MemberContext;
  readonly #news: MemberNews;
  /**
   * The member that was polled last. Each node starts with the members after itself, so that not all nodes poll
   * the same members.
   */
  #lastAsked: PeerId;

  constructor(member: MemberContext, news: MemberNews) {
    super();
    this.#member = member;
    this.#news = news;
    this.#lastAsked = member.self;
  }

  protected async poll(signal: AbortSignal): Promise<void> {
    const { self, journal, mesh, lobby } = this.#member;
    const isOther = (peer: PeerId): boolean => peer !== self && mesh.reaches(peer);
    const voters = this.#member.voters();
    this.#news.votePolled(self, this.#news.isVoting);
    const peers = new Set([
      ...this.#nextInTurn([...journal.members().keys()].filter(isOther)),
      // Voters poll all other voters, because any of them may be the leader, which must replace a voter that
      // has lost its data. Every member polls a voter that did not vote, until it votes again.
      ...voters.filter((peer) => isOther(peer) && (voters.includes(self) || this.#news.hasMissedVote(peer))),
      ...lobby.overdue().filter(isOther).slice(0, mostRenewedReports),
    ]);
    await Promise.all([...peers].map((peer) => this.#pull(peer, signal)));
  }

  #nextInTurn(members: readonly PeerId[]): PeerId[] {
    const sorted = members.toSorted();
    const later = sorted.filter((peer) => peer > this.#lastAsked);
    const next = [...new Set([...later, ...sorted])].slice(0, membersInTurn);
    this.#lastAsked = next.at(-1) ?? this.#lastAsked;
    return next;
  }

  async #pull(peer: PeerId, signal: AbortSignal): Promise<void> {
    const { mesh, lobby, relay, deps } = this.#member;
    try {
      const reply = await mesh.request(peer, methods.news, null, { deadlineMs, signal, mayArriveLate: true });
      const { lost, votes, slowDisk, fullDisk, neighbours, eventHead } = newsSchema.parse(reply);
      this.#news.voteHeard(peer, { lost });
      this.#news.slowDisks.heard(peer, slowDisk);
      this.#news.fullDiskHeard(peer, fullDisk);
      lobby.receive(peer, neighbours);
      relay.receive(peer, { v: 1, head: eventHead });
      this.#news.votePolled(peer, votes);
    } catch (error) {
      deps.log.debug({ peer, error: messageOf(error) }, "could not fetch the news of another member");
    }
  }
}
