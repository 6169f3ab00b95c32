import { join } from "node:path";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { maxGossipBytes } from "#mesh/host/gossip.ts";
import type { RpcHandler } from "#mesh/host/rpc.ts";
import { verifyWithClusterKey } from "#mesh/identity/cluster-key.ts";
import type { NeighbourReport } from "#mesh/membership/neighbour-report.ts";
import { EventLog } from "#node/events/event-log.ts";
import { LobbyExchange } from "#node/member/admission/lobby-exchange.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { journalSyncOf, relayOf } from "#node/member/member-parts.ts";
import { MemberNews } from "#node/member/network/member-news.ts";
import { NewsPoll } from "#node/member/network/news-poll.ts";
import { serveMembers } from "#node/member/network/serve-members.ts";
import { JournalCopy } from "#state/journal/journal-copy.ts";
import { EventRing } from "#state/store/event-ring.ts";
import { LocalStore } from "#state/store/local-store.ts";
import { key } from "#test/support/journal-records.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { silent } from "#test/support/simulated-voter.ts";

export interface PullingCluster {
  readonly directory: string;
  readonly members: ReadonlyMap<PeerId, PullingMember>;
  readonly voters: readonly PeerId[];
}

/** A member's real journal copy, lobby exchange, event relay and news, on a mesh that delivers only requests. */
export class PullingMember {
  readonly context: MemberContext;
  readonly news: MemberNews;
  readonly handlers = new Map<string, RpcHandler>();
  /** The nodes in this member's lobby. */
  neighbours: NeighbourReport[] = [];
  /** The methods of the requests that this member has sent. */
  readonly requests: string[] = [];
  readonly #store: LocalStore;
  readonly #poll: NewsPoll;

  constructor(self: PeerId, { directory, members, voters }: PullingCluster) {
    const store = LocalStore.open(join(directory, `${self}.db`));
    this.#store = store;
    const now = (): number => Date.now();
    const proofs = { certificate: () => undefined, tombstone: () => undefined };
    const journal = new JournalCopy(
      { cluster: key.id, clusterKey: key.publicKey },
      { store, verify: verifyWithClusterKey, proofs, log: silent },
    );
    journal.open();
    // The members are given, so that a large cluster needs no signed admissions.
    Object.assign(journal, { members: () => members });
    const publish = async (): Promise<void> => undefined;
    const events = new EventLog({ ring: new EventRing({ limit: 100 }, { store }), self, now, log: silent });
    const own = (): NeighbourReport[] => this.neighbours;
    const context = partialMember({
      self,
      journal,
      deps: { events, log: silent },
      voters: () => [...voters],
      voter: { votes: voters.includes(self) },
      quorum: { ownSilent: false, report: () => ({ ok: true }) },
      presence: { stateOf: () => "alive" },
      clusterEvents: { voterLost: () => undefined },
      wake: () => undefined,
      ownNews: () => this.news.own(),
      lobby: new LobbyExchange({
        self,
        own,
        voters: () => voters,
        publish,
        maxBytes: maxGossipBytes,
        now,
        onChange: () => undefined,
      }),
      mesh: {
        publish,
        connected: () => [...members.keys()].filter((peer) => peer !== self),
        reaches: () => true,
        handle: (method, handler) => void this.handlers.set(method, handler),
        request: async (peer, method, body) => {
          this.requests.push(method);
          const handler = members.get(peer)?.handlers.get(method);
          if (handler === undefined) throw new MicrocephError("UNSUPPORTED_BY_PEER", method);
          return JSON.parse(JSON.stringify(await handler(self, body, new AbortController().signal))) as Json;
        },
      },
    });
    this.context = Object.assign(context, { journalSync: journalSyncOf(context), relay: relayOf(context) });
    this.news = new MemberNews(context);
    this.#poll = new NewsPoll(context, this.news);
    serveMembers(context);
  }

  start(): void {
    const { journalSync, lobby, relay, mesh } = this.context;
    journalSync.start();
    lobby.start();
    this.#poll.start();
    for (const peer of mesh.connected()) relay.onConnect(peer);
  }

  async stop(): Promise<void> {
    const { journalSync, lobby, relay, deps } = this.context;
    lobby.stop();
    await Promise.all([this.#poll.stop(), journalSync.stop(), relay.stop()]);
    deps.events.close();
    this.#store.close();
  }
}
