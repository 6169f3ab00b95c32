import { type AdminRequest, askAdminSocket } from "#ceph/command/admin-socket.ts";
import { electionsConflict, electWithout } from "#ceph/daemons/mon/elect-without.ts";
import { PaxosInterval } from "#ceph/daemons/mon/paxos-interval.ts";
import { listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import { resetStuckConnections } from "#ceph/daemons/stuck-connections.ts";
import { decidedMonitors } from "#control/monitors/ceph-planner.ts";
import { messageOf } from "#errors/microceph-error.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { coalesceCalls } from "#process/coalesce-calls.ts";
import type { PeriodicTask } from "#process/periodic-task.ts";
import { pollUntil } from "#process/wait-until.ts";
import { pathsOf } from "../../runtime-of.ts";
import { heldVirtualIps } from "../facts/held-virtual-ips.ts";
import { SoonestTimer } from "../leading/soonest-timer.ts";
import { isHandingOver } from "../maintained.ts";
import type { MemberContext } from "../member-context.ts";
import { reconcilerTask } from "../reconciler.ts";
import { Detour } from "./detour.ts";
import { isBrokenElsewhere, mayBeCutOff } from "./link-facts.ts";

/** The delay before a detour that Ceph did not accept is tried again. */
const retryMs = 1_000;
/**
 * How long two other members need to route Ceph's I/O around a broken link between them (see `Detour`). They change the
 * primary affinity of each of their OSDs, and each change commits a new OSD map.
 */
const detourMs = 20_000;
/** How long the interval stays short for a planned hand-over, including the stop of the host's OSDs in a reboot. */
const handOverMs = 60_000;
/** How long and how often a member checks whether a planned hand-over has moved the virtual IP. */
const addressWatch = { deadlineMs: 15_000, intervalMs: 40 };

/**
 * The mesh detects some network changes before Ceph does, and this class passes them on to this node's Ceph daemons.
 * The changes are: a member has stopped answering, a member is unreachable from this node only, or a member is back.
 */
export class LinkReconciler {
  readonly #member: MemberContext;
  readonly #detour: PeriodicTask;
  readonly #timer = new SoonestTimer(() => this.reconcile());
  readonly #stop = new AbortController();
  /**
   * The members that have stopped answering. When a member goes silent, this node speeds up the monitors' elections.
   * Aborting the member's AbortController ends that speed-up.
   */
  readonly #silent = new Map<PeerId, AbortController>();
  /** The members that have come back since the last check for stuck connections. */
  readonly #back = new Set<PeerId>();
  readonly #resetSoon = coalesceCalls(() => this.#reset());
  readonly #askMonitor = (request: AdminRequest): Promise<Json> => {
    const { deps, handle } = this.#member;
    return askAdminSocket(pathsOf({ deps }).adminSocket("mon", handle), request);
  };
  readonly #paxosInterval = new PaxosInterval(this.#askMonitor);
  #wasBrokenElsewhere = false;
  /** The handles of the members that were handing their services over at the last check; null before the first one. */
  #handingOver: ReadonlySet<string> | null = null;

  constructor(member: MemberContext) {
    this.#member = member;
    const { cephNode, store, steadyNow, log } = member.deps;
    const detour = new Detour({
      ...{ store, steadyNow, log },
      ceph: () => cephNode.commands,
      osds: async () => (await listLocalOsds(cephNode.deps)).map(({ osd }) => osd),
      isBypassed: () => {
        const own = member.document.view().nodes[member.self]?.osds ?? [];
        return member.cephView.bypassed.some((osd) => own.some((one) => one.osd === osd));
      },
      unreached: () => member.presence.unreached(),
      mayBeCutOff: (peer) => mayBeCutOff(member, peer),
      isBrokenElsewhere: () => isBrokenElsewhere(member),
      needsConnectivity: () => this.#needsConnectivity(),
      later: (ms) => this.#timer.after(ms),
    });
    const run = (signal: AbortSignal): Promise<void> =>
      detour.reconcile(signal).catch((error: unknown) => {
        if (member.presence.unreached().length > 0 || isBrokenElsewhere(member)) this.#timer.after(retryMs);
        throw error;
      });
    this.#detour = reconcilerTask(
      {
        triggers: ["document"],
        failureMessage: "could not adapt Ceph to the state of the network links yet",
        run,
      },
      log,
    );
  }

  /**
   * Whether this node has temporarily shortened its monitor's Paxos interval, because a member has stopped answering or
   * a network link is broken.
   */
  get isFailingOver(): boolean {
    return this.#paxosInterval.isShortened;
  }

  stop(): void {
    this.#stop.abort();
    void this.#detour.stop();
  }

  reconcile(): void {
    const { signal } = this.#stop;
    if (signal.aborted) return;
    this.#shortenIntervalForOthers();
    this.#detour.trigger();
  }

  /**
   * Called when a member has stopped answering. If that member has a monitor that does not answer either, this method
   * makes the remaining monitors hold an election without it. An unnecessary election does no harm.
   */
  memberSilent(peer: PeerId): void {
    const { journal, presence, handle } = this.#member;
    const { log } = this.#member.deps;
    this.#silent.get(peer)?.abort();
    const over = new AbortController();
    this.#silent.set(peer, over);
    const silent = journal.members().get(peer)?.handle;
    if (silent === undefined || !decidedMonitors(journal.entries()).has(handle)) return;
    const signal = AbortSignal.any([this.#stop.signal, over.signal]);
    electWithout(silent, {
      ask: this.#askMonitor,
      paxosInterval: this.#paxosInterval,
      isReached: () => presence.isReached(peer),
      signal,
    })
      .then((called) => {
        if (called)
          log.info({ silent }, "the monitors formed a new quorum that excludes the unresponsive host");
      })
      .catch((error) =>
        log.debug({ error: messageOf(error) }, "could not start an election among the monitors"),
      )
      .finally(() => over.abort());
  }

  /** Called just before a planned move of the virtual IP. The gateways follow only when both hosts have published it. */
  expectHandOver(): void {
    const { deps, reconcilers } = this.#member;
    this.#shortenInterval(handOverMs);
    const held = (): number => heldVirtualIps(deps.cephNode.deps.memory, [], 0).length;
    const before = held();
    pollUntil(async () => held() !== before || undefined, { ...addressWatch, signal: this.#stop.signal })
      .then((hasMoved) => hasMoved && reconcilers.settleFacts())
      .catch((error) => deps.log.debug({ error: messageOf(error) }, "stopped watching the virtual IP"));
  }

  memberAnswers(peer: PeerId): void {
    if (!this.#silent.delete(peer)) return;
    this.#back.add(peer);
    void this.#resetSoon();
  }

  /**
   * When a link between two other members breaks, temporarily shortens the Paxos interval of this node's monitor. The
   * OSD maps with which those members route around the link are then committed sooner. This is done once per break.
   * The same is done when a member begins to hand its services over, because their clients wait for several maps.
   */
  #shortenIntervalForOthers(): void {
    const { journal } = this.#member;
    const was = this.#wasBrokenElsewhere;
    this.#wasBrokenElsewhere = isBrokenElsewhere(this.#member);
    const before = this.#handingOver;
    const handles = [...journal.members().values()].map((one) => one.handle);
    this.#handingOver = new Set(handles.filter((one) => isHandingOver(this.#member, one)));
    const beginsHandOver = before !== null && !this.#handingOver.isSubsetOf(before);
    const hasBroken = this.#wasBrokenElsewhere && !was;
    if (beginsHandOver || hasBroken) this.#shortenInterval(beginsHandOver ? handOverMs : detourMs);
  }

  #shortenInterval(durationMs: number): void {
    const { journal, handle, deps } = this.#member;
    if (!decidedMonitors(journal.entries()).has(handle)) return;
    this.#paxosInterval
      .shortenFor(durationMs, this.#stop.signal)
      .catch((error) =>
        deps.log.debug(
          { error: messageOf(error) },
          "could not shorten the interval at which the monitor publishes new maps",
        ),
      );
  }

  async #reset(): Promise<void> {
    const { cephNode, log } = this.#member.deps;
    const peers = [...this.#back];
    this.#back.clear();
    try {
      const addresses = peers.flatMap((peer) => this.#member.addressesOf(peer));
      const stuck = await resetStuckConnections(cephNode.deps, addresses, this.#stop.signal);
      if (stuck > 0) log.info({ peers, stuck }, "making Ceph reconnect to hosts that are back online");
    } catch (error) {
      log.debug(
        { error: messageOf(error) },
        "could not make Ceph reconnect at once; its connections recover when TCP retries",
      );
    }
  }

  /**
   * Whether the monitors need the `connectivity` election strategy. They do if two monitors that cannot reach each
   * other keep restarting each other's elections.
   *
   * This method also has a side effect. The strategy can be changed only while there is a quorum, so one election has
   * to succeed. The monitor with the lower rank is therefore made to end its elections early, while the other monitor
   * keeps the normal timeout.
   */
  async #needsConnectivity(): Promise<boolean> {
    const { journal, presence, handle, deps } = this.#member;
    if (!decidedMonitors(journal.entries()).has(handle)) return false;
    const status = await deps.cephNode.commands?.monStatus(handle).catch(() => undefined);
    if (status === undefined) return false;
    let needs = false;
    for (const peer of presence.unreached()) {
      const other = status.monMap.monitors.find(({ name }) => name === journal.members().get(peer)?.handle);
      if (other === undefined) continue;
      const conflicts = await electionsConflict(status, other);
      needs ||= conflicts;
      const shortElections = this.#silent.get(peer);
      if (!conflicts || other.rank < status.rank) shortElections?.abort();
      else if (shortElections === undefined || shortElections.signal.aborted) this.memberSilent(peer);
    }
    return needs;
  }
}
