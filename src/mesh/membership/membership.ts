import { messageOf } from "#errors/microceph-error.ts";
import type { ClusterId, PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { Tombstone } from "../identity/certificate.ts";
import { type HelloReply, type LobbyView, parseLobbyRequest } from "../lobby/messages.ts";
import type { ClaimOutcome } from "./admission-facts.ts";
import { askNeighbour } from "./ask-neighbour.ts";
import { ClaimedRole } from "./claimed-role.ts";
import { type Clock, monotonicClock } from "./clock.ts";
import type { Context, LobbyCaller, Role } from "./context.ts";
import { formationDecisions } from "./decisions.ts";
import { Deliveries } from "./deliveries.ts";
import { FounderRole } from "./founder-role.ts";
import { FreshRole } from "./fresh-role.ts";
import { announcementOf, helloReplyOf } from "./hello-reply.ts";
import { type Admission, clusterOf, type Lifecycle, LifecycleRecord } from "./lifecycle.ts";
import { LobbyResponder } from "./lobby-responder.ts";
import { MemberRole } from "./member-role.ts";
import type { MembershipDeps, MembershipOptions } from "./membership-deps.ts";
import { NeighbourPoller } from "./neighbour-poller.ts";
import { type NeighbourReport, reportNeighbours } from "./neighbour-report.ts";
import { lobbyViewOf, type Neighbour, provenClusters } from "./neighbours.ts";
import { type BootstrapOptions, Operator, type Restoration } from "./operator.ts";
import { outdatedNodesReason } from "./outdated-nodes.ts";
import { presentToken, type TokenOutcome, type TokenPresentation } from "./present-token.ts";
import { ownNetworks } from "./public-network.ts";
import { defaultMembershipSettings, type MembershipSettings } from "./settings.ts";
import {
  conflictsOf,
  type MembershipStatus,
  shownCluster,
  shownNeighbours,
  shownState,
  timeText,
} from "./status.ts";
import { Stepper } from "./stepper.ts";
import { claimWindow } from "./window.ts";

/**
 * Takes this node from fresh to member. It polls the discovered lobbies, creates a cluster or accepts a claim, and
 * answers requests to its own lobby. Every transition is one durable write.
 */
export class Membership {
  readonly #options: MembershipOptions;
  readonly #deps: MembershipDeps;
  readonly #settings: MembershipSettings;
  readonly #clock: Clock;
  readonly #random: () => number;
  readonly #record: LifecycleRecord;
  readonly #poller: NeighbourPoller;
  readonly #responder: LobbyResponder;
  readonly #deliveries: Deliveries;
  readonly #stepper: Stepper;
  readonly #context: Context;
  readonly #operator: Operator;
  readonly #fresh: FreshRole;
  readonly #founder: FounderRole;
  readonly #claimed: ClaimedRole;
  readonly #member: MemberRole;
  readonly #startedAt: number;
  #abort = new AbortController();
  #openedAt: number | null = null;
  #failedAttempts = 0;
  #started = false;

  /** Reads the stored lifecycle state, and throws STATE_CORRUPT if it cannot be parsed. */
  constructor(options: MembershipOptions, deps: MembershipDeps) {
    this.#options = options;
    this.#deps = deps;
    this.#settings = { ...defaultMembershipSettings, ...options.settings };
    this.#clock = deps.clock ?? monotonicClock;
    this.#random = deps.random ?? Math.random;
    this.#record = new LifecycleRecord(deps.store);
    this.#startedAt = this.#clock.now();
    this.#stepper = new Stepper({ clock: this.#clock, log: deps.log, step: () => this.#step() });
    const self = deps.identity.peerId;
    this.#poller = new NeighbourPoller(
      { self, ownPort: deps.lobbyPort },
      {
        lobby: deps.lobby,
        discovery: deps.discovery,
        staticPeers: deps.staticPeers ?? (() => []),
        interfaces: deps.interfaces,
        clock: this.#clock,
        random: this.#random,
        log: deps.log,
        pollIntervalMs: (neighbour, tracked) => this.#pollIntervalMs(neighbour, tracked),
        onAnswer: () => {
          this.#stepper.wake();
          deps.hooks.onNeighbours?.();
        },
      },
    );
    const context = this.#buildContext(self);
    this.#context = context;
    this.#fresh = new FreshRole(context);
    this.#founder = new FounderRole(context, (failed) => this.#backOff(failed));
    this.#claimed = new ClaimedRole(context);
    this.#member = new MemberRole(context);
    this.#deliveries = new Deliveries(context);
    this.#operator = new Operator(context, this.#founder);
    this.#responder = new LobbyResponder(context, {
      helloReply: () => this.helloReply(),
      helloReceived: (from, port) => this.#poller.helloReceived(from, port),
      claimerHeard: () => this.#claimed.heard(),
      foundingOvertaken: () => this.#overtaken(),
    });
  }

  start(): void {
    if (this.#started) return;
    this.#started = true;
    this.#abort = new AbortController();
    this.#poller.start();
    this.#callHooks(this.#record.current, null);
    this.#stepper.start();
  }

  async stop(): Promise<void> {
    this.#started = false;
    this.#abort.abort();
    await Promise.all([this.#poller.stop(), this.#stepper.stop()]);
  }

  /** Explains that this node cannot join because a visible member's version is too old. Null if no such member is seen. */
  outdatedMembersReason(cluster: ClusterId): string | null {
    return outdatedNodesReason(this.#context.neighbours(), this.#context.clock.now(), cluster);
  }

  get lifecycle(): Lifecycle {
    return this.#record.current;
  }

  /** False if the cluster has admitted this node without anybody asking for it on this node. */
  get isClusterChosen(): boolean {
    return this.#record.isChosen;
  }

  /** Answers one lobby request. The work is synchronous, so requests never interleave. */
  async handleLobby(from: LobbyCaller, value: Json): Promise<Json> {
    const parsed = parseLobbyRequest(value);
    if (!parsed.ok) return { error: parsed.error };
    try {
      return this.#responder.answer(from, parsed.request);
    } catch (error) {
      this.#deps.log.error({ kind: parsed.request.kind, reason: messageOf(error) }, "lobby request failed");
      return { error: "internal" };
    } finally {
      this.#stepper.wake();
    }
  }

  helloReply(): HelloReply {
    return helloReplyOf(this.#context, this.#options, this.#deps.disks(), this.#fresh.mayFound());
  }

  /** The TXT strings of this node's mDNS announcement. */
  announcement(): Record<string, string> {
    return announcementOf(this.#context);
  }

  status(): MembershipStatus {
    const state = this.#record.current;
    const now = this.#clock.now();
    const neighbours = this.#poller.neighbours();
    const clusters = provenClusters(neighbours, now);
    const window = this.#window();
    return {
      state: shownState(state.state),
      lifecycle: state.state,
      cluster: shownCluster(state),
      window: { open: window.open, until: timeText(window.until) },
      waitingFor: this.#waitingFor(),
      joining: this.#record.joining,
      neighbours: shownNeighbours(neighbours, now),
      clusters,
      conflicts: conflictsOf(state, clusters),
    };
  }

  /** The report of this node's neighbours, which is sent to the leader by gossip or RPC. */
  neighbours(): NeighbourReport[] {
    return reportNeighbours(this.#poller.neighbours(), this.#clock.now(), clusterOf(this.#record.current));
  }

  /** Sends a hello to the neighbour now, without waiting for its next poll. */
  pollNow(peer: PeerId): void {
    this.#poller.pollNow(peer);
  }

  /** Presents a join token to the members of its cluster. See `present-token.ts`. */
  presentToken(presentation: TokenPresentation): Promise<TokenOutcome> {
    return presentToken(this.#deps.lobby, this.#context.self, presentation);
  }

  /** Call when the static addresses have changed. */
  refreshStaticPeers(): void {
    this.#poller.refreshStatic();
  }

  /**
   * Opens the join window. If a cluster is given, the node accepts only that cluster's claims, and releases any claim
   * of another cluster. On a member, it only records that the member's cluster is chosen. Throws ALREADY_INITIALIZED,
   * NOT_FOUND (no such cluster is visible) or AMBIGUOUS_CLUSTER (several could be meant).
   */
  join(clusterIdOrName?: string): { readonly cluster: ClusterId | null } {
    const joined = this.#operator.join(clusterIdOrName);
    this.#openedAt = this.#clock.now();
    this.#stepper.wake();
    return joined;
  }

  /**
   * Undoes `join`. The node is no longer restricted to one chosen cluster, and only the settings and the boot time
   * determine its join window. If the node has already accepted a claim, it keeps the claim.
   */
  joinAny(): void {
    this.#record.bindTo(null);
    this.#openedAt = null;
    this.#stepper.wake();
  }

  /**
   * Creates a cluster with only this node. Throws ALREADY_INITIALIZED unless the node is fresh, NO_PUBLIC_NETWORK or
   * USAGE.
   */
  bootstrapAlone(options: BootstrapOptions = {}): ClusterId {
    return this.#operator.bootstrapAlone(options);
  }

  /**
   * Recreates a cluster from a backup on this fresh node. The caller must first have written the restored state to
   * disk. Throws ALREADY_INITIALIZED.
   */
  restore(restoration: Restoration): void {
    this.#operator.restore(restoration);
  }

  /**
   * Releases this node from its claim, or ends its attempt to create a cluster. Returns false if there was nothing to
   * release. Throws ALREADY_INITIALIZED on a member, and on a founder that has committed.
   */
  release(): boolean {
    return this.#operator.release();
  }

  /**
   * Makes this node a member, given a certificate that did not arrive through the lobby. The founder gets its own
   * certificate in this way.
   */
  admitted(admission: Admission): void {
    this.#operator.admitted(admission);
  }

  /** Stores a renewed certificate from a voter. An invalid certificate is ignored. */
  renewed(certificate: unknown): void {
    this.#operator.renewed(certificate);
  }

  /** Call when a mesh connection to another member has opened or closed. */
  linkChanged(): void {
    this.#stepper.wake();
  }

  /** Call when the journal shows that this member was removed. */
  removed(tombstone: Tombstone): void {
    this.#operator.removed(tombstone);
  }

  /** Sends a claim to one of this member's neighbours, whose admission the leader has reserved. */
  deliverClaim(...args: Parameters<Deliveries["claim"]>): Promise<ClaimOutcome> {
    return this.#deliveries.claim(...args);
  }

  /** Delivers an admitted neighbour's certificate to it. */
  deliverAdmit(...args: Parameters<Deliveries["admit"]>): Promise<ClaimOutcome> {
    return this.#deliveries.admit(...args);
  }

  /** Releases one of this member's neighbours from a claim of this cluster. */
  deliverRelease(...args: Parameters<Deliveries["release"]>): Promise<ClaimOutcome> {
    return this.#deliveries.release(...args);
  }

  #buildContext(self: PeerId): Context {
    const { log } = this.#deps;
    return {
      self,
      startedAt: this.#startedAt,
      settings: this.#settings,
      decisions: { ...formationDecisions, ...this.#deps.decisions },
      clock: this.#clock,
      random: this.#random,
      log,
      record: this.#record,
      neighbours: () => this.#poller.neighbours(),
      neighbour: (peer) => this.#poller.neighbour(peer),
      untried: () => this.#poller.untried(),
      discoveringSince: () => this.#poller.discoveringSince,
      interfaces: () => this.#deps.interfaces(),
      window: () => this.#window(),
      lobbyView: () => this.#lobbyView(),
      memberView: () => this.#deps.memberView(),
      hooks: () => this.#deps.hooks,
      become: (next, why) => this.#become(next, why),
      ask: (peer, request) =>
        askNeighbour(this.#deps.lobby, peer, this.#poller.neighbour(peer), request, this.#abort.signal),
      wake: () => this.#stepper.wake(),
      background: (what, run) => this.#stepper.background(what, run),
    };
  }

  #role(): Role | null {
    switch (this.#record.current.state) {
      case "fresh":
        return this.#fresh;
      case "founding":
        return this.#founder;
      case "claimed":
        return this.#claimed;
      case "member":
        return this.#member;
      default:
        return null;
    }
  }

  #step(): number | null {
    // Keep tracking changes in the set of fresh nodes while this node is not fresh, in case it becomes fresh again.
    if (this.#record.current.state !== "fresh") this.#fresh.listen();
    return this.#role()?.step() ?? null;
  }

  #become(next: Lifecycle, why: string): void {
    const before = this.#record.current;
    const cluster = clusterOf(next);
    if (cluster !== null && cluster !== clusterOf(before))
      this.#record.setChosen(cluster, this.#isChoice(next));
    this.#record.become(next);
    this.#deps.log.info({ from: before.state, to: next.state, cluster, why }, "lifecycle");
    if (next.state === "claimed") this.#claimed.begin();
    if (next.state === "member" && this.#record.joining !== null) this.#record.bindTo(null);
    this.#callHooks(next, before.state === next.state ? null : why);
    this.#stepper.wake();
  }

  /** A node chooses the cluster that it helps to create. It chooses an existing cluster only by `join`. */
  #isChoice(first: Lifecycle): boolean {
    if (first.state !== "claimed" || first.claim.by === "founder") return true;
    return this.#record.joining !== null || this.#window({ shut: true }).open;
  }

  /** Calls the hooks for a state. `why` is null if the state has not changed, as at startup. */
  #callHooks(state: Lifecycle, why: string | null): void {
    const { hooks } = this.#deps;
    hooks.onAnnouncement();
    this.#stepper.background("hook", async () => {
      if (state.state === "founded") await hooks.onFounded(state);
      if (state.state === "member") await hooks.onMember(state.certificate, state.contacts);
      if (state.state === "removed") await hooks.onRemoved(state);
      if (state.state === "fresh" && why !== null) await hooks.onReleased(why);
    });
  }

  /**
   * Called when this node accepts a claim from an existing cluster or from a founder with a lower PeerId. If this node
   * was creating a cluster itself, it releases the nodes that it had claimed.
   */
  #overtaken(): void {
    const state = this.#record.current;
    if (state.state === "founding") this.#founder.releaseAll(state.key.id);
  }

  /**
   * Delays this node's next attempt to create a cluster. The delay grows with each failed attempt, so that other nodes
   * try first. The delay is short if the attempt only gave way to another cluster or founder.
   */
  #backOff(failed: boolean): void {
    this.#failedAttempts = failed ? this.#failedAttempts + 1 : 0;
    const base = failed ? 10_000 * Math.min(this.#failedAttempts, 4) : this.#settings.quietMs;
    this.#fresh.backOff(this.#clock.now() + base * (1 + this.#random()));
  }

  /** With `shut`, the window that `join` alone has opened. */
  #window({ shut } = { shut: this.#settings.windowShut }): { open: boolean; until: number | null } {
    return claimWindow({
      now: this.#clock.now(),
      bootedAt: this.#options.bootedAt ?? this.#startedAt,
      openedAt: this.#openedAt,
      hours: this.#settings.windowHours,
      shut,
    });
  }

  #lobbyView(): LobbyView {
    return lobbyViewOf(
      this.#poller.neighbours(),
      this.#clock.now(),
      clusterOf(this.#record.current),
      ownNetworks(this.#deps.interfaces()),
    );
  }

  /**
   * The interval between hellos to a neighbour. Members of this cluster are polled rarely, because the mesh already
   * detects their failure. Any other node is polled more often than every `seenMs`, because a node that has not
   * answered for `seenMs` counts as gone.
   */
  #pollIntervalMs(neighbour: Neighbour, tracked: number): number {
    const own = clusterOf(this.#record.current);
    if (own === null || neighbour.certificate?.cluster !== own)
      return Math.min(10_000, Math.max(5_000, tracked * 250));
    // Each hello costs a handshake, so all connected members share three a minute. A lost connection causes one at once.
    return Math.max(60_000, this.#context.memberView()?.connected(neighbour.peer) ? tracked * 20_000 : 0);
  }

  #waitingFor(): string | null {
    const state = this.#record.current;
    if (state.state === "founded") return "this node has created the cluster and is starting it";
    if (state.state === "removed") {
      return "this node was removed from its cluster: run `microceph cluster reset` before it joins a cluster again";
    }
    return this.#role()?.waitingFor() ?? null;
  }
}
