import { join } from "node:path";
import type { ForwardReply, ForwardRequest, RequestContext } from "#api/handlers.ts";
import { askAdminSocket } from "#ceph/command/admin-socket.ts";
import type { CephAccess } from "#control/decisions.ts";
import { kinds } from "#control/decisions.ts";
import { Agent } from "#control/engine/agent.ts";
import { decidedMonitors } from "#control/monitors/ceph-planner.ts";
import { desiredEncryption } from "#control/monitors/desired-encryption.ts";
import { cephSteps, cephUndo } from "#control/steps.ts";
import { readTail } from "#files/tail.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { maxGossipBytes } from "#mesh/host/gossip.ts";
import { MeshHost } from "#mesh/host/mesh-host.ts";
import type { IntroducedMember } from "#mesh/membership/context.ts";
import { Presence, type PresenceState } from "#mesh/presence/presence.ts";
import type { DocumentStore } from "#state/document/document-store.ts";
import type { DocumentSync } from "#state/document/document-sync.ts";
import { AgentFence } from "#state/journal/agent-fence.ts";
import type { JournalCopy } from "#state/journal/journal-copy.ts";
import type { JournalSync } from "#state/journal/journal-sync.ts";
import { CephChangePoller } from "../ceph-change-poller.ts";
import { CephView } from "../ceph-view.ts";
import { ClusterEvents } from "../events/cluster-events.ts";
import type { EventRelay } from "../events/event-relay.ts";
import { pathsOf, runnerOf } from "../runtime-of.ts";
import { clusterState } from "../services/placed-report.ts";
import type { CertificateRenewal } from "./admission/certificate-renewal.ts";
import { expelledBy } from "./admission/expulsions.ts";
import { LobbyExchange } from "./admission/lobby-exchange.ts";
import { enforceFormat } from "./formats/member-format.ts";
import { confirmSomewhere } from "./leading/confirm.ts";
import { Losses } from "./losses.ts";
import { isMaintained } from "./maintained.ts";
import type { ClusterDeps, ClusterOptions, MemberContext } from "./member-context.ts";
import { MemberKnowledge } from "./member-knowledge.ts";
import {
  documentOf,
  documentSyncOf,
  journalOf,
  journalSyncOf,
  monitorWatchOf,
  quorumOf,
  relayOf,
  renewalOf,
  survivorOf,
} from "./member-parts.ts";
import { MemberReconcilers } from "./member-reconcilers.ts";
import { mapGatherer, offerMaps } from "./monitors/map-transfer.ts";
import type { MonitorWatch } from "./monitors/monitor-watch.ts";
import { mustMonitorsMove, reachableMonitors } from "./monitors/moved-monitors.ts";
import { forwardTo } from "./network/forward.ts";
import { MemberLinks } from "./network/links.ts";
import { MemberNews } from "./network/member-news.ts";
import { NewsPoll } from "./network/news-poll.ts";
import { serveMembers } from "./network/serve-members.ts";
import type { Survivor } from "./recovery/survivor.ts";
import type { QuorumView } from "./voting/quorum-view.ts";
import { Voter } from "./voting/voter.ts";

/** Everything that runs on a member: the mesh, the document, the journal and the agent, and on a voter also etcd. */
export class ClusterRuntime extends MemberKnowledge implements MemberContext {
  readonly self: PeerId;
  readonly handle: Handle;
  readonly options: ClusterOptions;
  readonly deps: ClusterDeps;
  readonly mesh: MeshHost;
  readonly presence: Presence;
  readonly document: DocumentStore;
  readonly journal: JournalCopy;
  readonly agent: Agent;
  readonly quorum: QuorumView;
  readonly lobby: LobbyExchange;
  readonly cephView: CephView;
  readonly voter: Voter;
  readonly losses: Losses;
  readonly monitors: MonitorWatch;
  readonly #survivor: Survivor;
  readonly documentSync: DocumentSync;
  readonly journalSync: JournalSync;
  readonly #links: MemberLinks;
  readonly #renewal: CertificateRenewal;
  #expelled: ReadonlyMap<PeerId, unknown> = new Map();
  readonly #unsubscribe: (() => void)[] = [];
  readonly reconcilers: MemberReconcilers;
  readonly relay: EventRelay;
  readonly clusterEvents: ClusterEvents;
  readonly #cephChangePoller: CephChangePoller;
  readonly #news: MemberNews;
  readonly #newsPoll: NewsPoll;

  constructor(options: ClusterOptions, deps: ClusterDeps) {
    super();
    this.options = options;
    this.deps = deps;
    this.self = options.identity.peerId;
    this.handle = options.handle;
    const { store, now, steadyNow, log } = deps;
    const { cluster, identity, settings } = options;
    this.#news = new MemberNews(this);
    this.#newsPoll = new NewsPoll(this, this.#news);
    this.#links = new MemberLinks(this, () => this.#noteLosses());
    this.journal = journalOf(options, deps);
    this.document = documentOf(this);
    this.mesh = new MeshHost(
      { identity, listen: ["0.0.0.0", "::"], port: settings.meshPort, cluster: cluster.id },
      {
        log,
        now: steadyNow,
        isNewcomer: () => !this.journal.members().has(this.self),
      },
    );
    this.presence = new Presence({}, { mesh: this.mesh, now: steadyNow, random: Math.random, log });
    this.documentSync = documentSyncOf(this, () => this.#trustedPeers());
    this.journalSync = journalSyncOf(this);
    this.#renewal = renewalOf(this);
    this.relay = relayOf(this);
    const { journal, document } = this;
    const admittedAt = (): number => {
      const { lifecycle } = deps.membership;
      return lifecycle.state === "member" ? lifecycle.certificate.decision : 0;
    };
    this.clusterEvents = new ClusterEvents({
      events: deps.events,
      cluster: cluster.id,
      journal,
      document,
      admittedAt,
    });
    this.losses = new Losses({ now: steadyNow, setting: (name) => document.view().settings[name] });
    this.monitors = monitorWatchOf(this);
    this.voter = new Voter(this);
    const fence = new AgentFence({ store });
    const features = (deps.agentSteps ?? []).map((stepsOf) => stepsOf(this));
    this.agent = new Agent({
      fence,
      unorderedKinds: [kinds.daemon, kinds.osdPurge],
      confirm: (id, number, signal) => confirmSomewhere(this, { id, number }, signal),
      steps: {
        ...cephSteps(deps.cephNode, {
          gather: mapGatherer(this),
          cluster: () => clusterState(this),
          encryption: () => desiredEncryption(this.journal.entries(), this.document.view().settings),
        }),
        ...this.voter.steps(),
        ...Object.fromEntries(features.flatMap(({ steps }) => Object.entries(steps))),
      },
      undo: {
        ...cephUndo(deps.cephNode, () => mustMonitorsMove(this)),
        ...Object.fromEntries(features.flatMap(({ undo }) => Object.entries(undo))),
      },
      log,
    });
    this.quorum = quorumOf(this, this.voter, (report) => {
      this.clusterEvents.leaseChanged(report);
      // The leader gossips a hint about the lease, because members that are not voters cannot watch the lease in etcd.
      if (report.holder === this.self) this.#news.hint("lease");
      this.wake("quorum");
    });
    this.#survivor = survivorOf(this, this.voter);
    this.lobby = new LobbyExchange({
      self: this.self,
      own: () => deps.membership.neighbours(),
      voters: () => this.voters(),
      publish: (body) => this.mesh.publish("sightings", body),
      maxBytes: maxGossipBytes,
      now: steadyNow,
      onChange: () => {
        this.#discoveredPeersChanged();
        this.wake("lobby");
      },
    });
    this.cephView = new CephView({
      ceph: () => deps.cephNode.commands,
      now,
      steadyNow,
      log,
      isLost: (monitor) =>
        [...journal.members()].some(
          ([peer, { handle }]) => handle === monitor && this.presence.stateOf(peer) === "failed",
        ),
      reachable: (quorum) => reachableMonitors(this, quorum),
      restingManager: () => this.#cephChangePoller.rest.manager,
      onChange: () => this.#news.cephChanged(),
      onPoll: (result) => {
        if (result) this.#news.epochsSeen(result.epochs);
        this.clusterEvents.cephChanged(result?.snapshot ?? null);
        this.monitors.note(result?.snapshot.quorum ?? null);
        if (result) this.losses.noteMonitors(decidedMonitors(journal.entries()), this.cephView.quorum);
        this.#noteMaintenance();
        this.reconcilers.applyMonMap(result?.epochs.monitors ?? null);
        this.reconcilers.osdMapSeen(result?.epochs.osds ?? null, result?.snapshot.osds.size ?? 0);
      },
    });
    this.#cephChangePoller = new CephChangePoller({
      monSocket: () =>
        deps.cephNode.monAddress() === null ? null : pathsOf({ deps }).adminSocket("mon", this.handle),
      ask: askAdminSocket,
      readLog: () => readTail(join(pathsOf({ deps }).logs, "ceph.cluster.log"), 8192),
      steadyNow,
      onChange: () => {
        this.#news.hint("ceph");
        this.cephView.refresh();
        this.#news.cephChanged();
        this.reconcilers.trigger("ceph");
      },
    });
    // Create the reconcilers last, because a feature's reconciler may keep a reference to any component created above.
    this.reconcilers = new MemberReconcilers(this);
  }

  async start(): Promise<void> {
    const { log } = this.deps;
    this.journal.open();
    this.document.open();
    // A member that lacks the document normally fetches it from other members. A founder or a sole member has nobody to
    // fetch from, so its own copy counts as complete.
    const alone = this.journal.members().size === 1 && this.journal.members().has(this.self);
    if (this.options.founded !== null || alone) this.document.endRefetch();
    this.clusterEvents.start();
    serveMembers(this);
    this.#unsubscribe.push(
      offerMaps(this),
      this.journal.on("change", () => this.#journalChanged()),
      this.document.on("change", () => this.#documentChanged()),
      this.mesh.subscribe("heads", (from, body) => this.documentSync.onHeads(from, body)),
      this.mesh.subscribe("journal", (from, body) => this.#headReceived(from, body)),
      this.mesh.subscribe("sightings", (from, body) => this.lobby.receive(from, body)),
      this.mesh.subscribe("events", (from, body) => this.#news.eventHeard(from, body)),
      this.mesh.subscribe("seats", (from, body) => this.#news.voteHeard(from, body)),
      this.mesh.onConnection((peer, up) => this.#connection(peer, up)),
      this.mesh.onDaemonExit((peer) => this.voter.memberFailed(peer)),
      this.presence.on("change", (peer, state) => this.#presenceChanged(peer, state)),
      this.presence.onUnreached(() => this.reconcilers.unreachedChanged()),
      runnerOf(this).onChange(() => this.reconcilers.publishFacts()),
    );
    enforceFormat(this);
    await this.mesh.start();
    this.#applyExpulsions();
    this.#links.follow();
    this.documentSync.start();
    this.journalSync.start();
    this.presence.start();
    this.lobby.start();
    this.#newsPoll.start();
    await this.voter.start();
    this.quorum.start();
    this.#survivor.start();
    this.cephView.start();
    this.reconcilers.start();
    this.#renewal.start();
    this.#cephChangePoller.start();
    log.info({ cluster: this.options.cluster.id, handle: this.handle }, "running as a member of the cluster");
  }

  async stop(): Promise<void> {
    this.reconcilers.stop();
    for (const undo of this.#unsubscribe.splice(0)) undo();
    this.lobby.stop();
    await Promise.allSettled([
      this.#survivor.stop(),
      this.agent.stop(),
      this.quorum.stop(),
      this.cephView.stop(),
      this.#cephChangePoller.stop(),
      this.#newsPoll.stop(),
      this.relay.stop(),
      this.#renewal.stop(),
    ]);
    await this.voter.stop();
    await this.presence.leave().catch(() => undefined);
    await this.presence.stop();
    await this.journalSync.stop();
    await this.documentSync.stop();
    await this.mesh.stop();
    this.document.close();
  }

  get cephChanges(): number {
    return this.#news.cephChanges;
  }

  get lostVoters(): ReadonlySet<PeerId> {
    return this.#news.lostVoters;
  }

  get stoppedVoters(): ReadonlySet<PeerId> {
    return this.#news.stoppedVoters;
  }

  get slowDisks(): MemberContext["slowDisks"] {
    return this.#news.slowDisks;
  }

  reportSlowDisk(flushMs: number | null): void {
    this.#news.reportSlowDisk(flushMs);
  }

  get fullDisks(): ReadonlySet<string> {
    return this.#news.fullDisks;
  }

  reportFullDisk(isFull: boolean): void {
    this.#news.reportFullDisk(isFull);
  }

  /** Wakes the controller, because something has changed that may lead to a decision. */
  wake(reason: string): void {
    this.deps.log.debug({ reason }, "woken");
    this.voter.wake();
  }

  requestRetry(): void {
    this.#news.requestRetry();
  }

  /** Publishes whether this voter has lost its etcd data. */
  publishVoteLoss(lost: boolean): void {
    this.#news.voteHeard(this.self, { lost });
    this.mesh.publish("seats", { lost }).catch(() => undefined);
  }

  ownNews(): Json {
    return this.#news.own();
  }

  /**
   * Notes that a node has presented a certificate of this cluster in a lobby. Only the journal decides whether the node
   * is a member, but this node's copy of the journal may be out of date (see `Introductions`).
   */
  introduce(introduced: IntroducedMember): void {
    this.#links.introduce(introduced);
  }

  /**
   * Whether the mesh accepts a peer as a member. The journal decides. Until the journal has arrived, the contacts that
   * this node received with its admission count as members.
   */
  isMember(peer: PeerId): boolean {
    return this.#links.members.includes(peer);
  }

  /** Forwards an API request to another member. */
  forward(peer: PeerId, request: ForwardRequest, options: RequestContext): Promise<ForwardReply> {
    return forwardTo(this, peer, request, options);
  }

  /**
   * Ceph's access data, read from the secrets in etcd if possible, and otherwise from this node's own configuration.
   * Members that lack the access data request it through this method.
   */
  async cephAccess(signal: AbortSignal): Promise<CephAccess | null> {
    const own = await this.voter.access(signal).catch(() => null);
    return own ?? this.deps.cephNode.access;
  }

  #journalChanged(): void {
    const tombstone = this.journal.tombstones().get(this.self);
    if (tombstone) this.deps.membership.removed(tombstone);
    enforceFormat(this);
    this.#applyExpulsions();
    this.#links.follow();
    this.clusterEvents.journalChanged();
    const last = this.journal.last();
    if (last !== null) this.quorum.decidedBy(last);
    this.voter.applyJournal();
    this.#renewal.check();
    this.reconcilers.journalChanged();
    this.wake("journal");
  }

  /** The peers whose requests are accepted: the connected members, unless they or this node have been expelled. */
  #trustedPeers(): PeerId[] {
    return this.#expelled.has(this.self)
      ? []
      : this.mesh.connected().filter((peer) => !this.#expelled.has(peer));
  }

  #applyExpulsions(): void {
    const before = this.#expelled;
    this.#expelled = expelledBy(this.journal.entries());
    const trusted = this.#trustedPeers();
    for (const peer of this.mesh.connected()) {
      if (!trusted.includes(peer)) this.documentSync.onDisconnect(peer);
      else if (before.has(peer) || before.has(this.self)) this.documentSync.onConnect(peer);
    }
  }

  #documentChanged(): void {
    this.#links.follow();
    this.clusterEvents.documentChanged();
    this.reconcilers.documentChanged();
    this.wake("document");
  }

  #connection(peer: PeerId, up: boolean): void {
    if (up) {
      if (this.#trustedPeers().includes(peer)) this.documentSync.onConnect(peer);
      this.journalSync.ask(peer);
      this.relay.onConnect(peer);
    } else {
      this.documentSync.onDisconnect(peer);
      // Either the peer is down, or it has disconnected this node on purpose. A request to the peer's lobby
      // distinguishes the two cases. If this node was removed from the cluster, the reply also carries this node's
      // tombstone.
      this.deps.membership.pollNow(peer);
    }
    this.#links.connectionChanged();
    this.deps.membership.linkChanged();
    if (this.voters().includes(peer)) this.quorum.refresh();
  }

  #presenceChanged(peer: PeerId, state: PresenceState): void {
    this.clusterEvents.presenceChanged(peer, state);
    // A member without a vote that joins or is merely late must not make every other member query the voters and Ceph.
    const mayAffectQuorum = state === "failed" || state === "left" || this.voters().includes(peer);
    if (mayAffectQuorum) this.quorum.refresh();
    this.#noteLosses();
    if (state === "failed" || state === "left") this.voter.memberFailed(peer);
    // A host that shuts down stops its monitor before it says that it leaves.
    if (state === "suspect" || state === "left") this.reconcilers.links.memberSilent(peer);
    if (state === "alive") this.reconcilers.links.memberAnswers(peer);
    // Poll Ceph now. If the member has failed, its monitor may have failed too. Or this node may be the one that is cut
    // off, and may have lost contact with all monitors.
    if (mayAffectQuorum) this.cephView.refresh();
    if (state !== "suspect") this.#links.link();
    this.reconcilers.trigger("presence");
    this.wake("presence");
  }

  #noteLosses(): void {
    this.losses.noteMembers(this.#links.members, (peer) =>
      peer === this.self ? "alive" : this.presence.stateOf(peer),
    );
    this.#noteMaintenance();
  }

  #noteMaintenance(): void {
    for (const [peer, { handle }] of this.journal.members())
      if (isMaintained(this, handle)) this.losses.noteMaintenance(peer, handle);
  }

  /**
   * Handles the gossip message with which every voter announces a new decision. This member then fetches the decision
   * from the sender. If this member is directly connected to some voter, it ignores the announcements of all voters to
   * which it is not. As a result, different members fetch from different voters, which spreads the load.
   */
  #headReceived(from: PeerId, body: Json): void {
    const linked = new Set(this.mesh.connected());
    if (linked.has(from) || !this.voters().some((peer) => linked.has(peer)))
      this.journalSync.onHead(from, body);
  }

  #discoveredPeersChanged(): void {
    const reports = [...this.lobby.reports(() => true).values()];
    this.deps.discoveredPeers.update(reports.flatMap(({ neighbours }) => neighbours));
  }
}
