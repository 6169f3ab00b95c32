import { setTimeout as delay } from "node:timers/promises";
import { notInitialized } from "#api/not-initialized.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { isRollingRestart } from "#features/cluster/restarts/restart-turn.ts";
import { shutdownRecords } from "#features/cluster/shutdown/records.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { currentIncidents } from "#features/monitoring/incidents/current.ts";
import { withoutNames } from "#features/monitoring/incidents/incident-text.ts";
import type { PeerId } from "#ids/ids.ts";
import { fsidOf } from "#node/member/cluster-facts.ts";
import { memberName, memberStatuses, namedMembers } from "#node/member/cluster-report.ts";
import { isMaintained, maintainedOf } from "#node/member/maintained.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { requestFor } from "#node/member-job.ts";
import type { NodeContext, Resident } from "#node/node-context.ts";
import { PeriodicTask } from "#process/periodic-task.ts";
import { ChannelAdmin } from "./channel-admin.ts";
import { channelIdsIn, channelsIn, silencedUntil } from "./channels.ts";
import { senderState } from "./contract.ts";
import { destinationSecrets } from "./destination-secrets.ts";
import { DestinationStore } from "./destination-store.ts";
import { Dispatcher, tickMs } from "./dispatcher.ts";
import type { Observation } from "./incident-tracker.ts";
import { hiddenNodes, isDamage, isExpectedOutage, restartsDaemons } from "./member-view.ts";
import { send } from "./send.ts";
import { otherSenders, postTo, sendersOf } from "./senders.ts";

/** A stopping daemon gives a delivery this long to finish, because an interrupted one has to be repeated. */
const finishMs = 3_000;

/** Runs the alerts of this node while it is a member. */
export class Alerts implements Resident {
  readonly #node: NodeContext;
  #current: MemberAlerts | null = null;

  constructor(node: NodeContext) {
    this.#node = node;
  }

  /** Null on a node that is not a member. */
  get current(): MemberAlerts | null {
    const { cluster } = this.#node;
    if ((this.#current?.cluster ?? null) !== cluster) {
      void this.#current?.stop();
      this.#current =
        cluster &&
        new MemberAlerts(cluster, this.#node, () => currentIncidents(this.#node).map(withoutNames));
    }
    return this.#current;
  }

  /** Throws NOT_INITIALIZED on a node that is not a member. */
  get member(): MemberAlerts {
    const { current } = this;
    if (current === null) throw notInitialized();
    return current;
  }

  async follow(): Promise<void> {
    try {
      this.current?.start(() => this.current);
    } catch (error) {
      this.#node.log.warn({ error: messageOf(error) }, "could not start alerts");
    }
  }

  async stop(): Promise<void> {
    await this.#current?.stop();
  }
}

/** Connects the dispatcher to one membership: its document, its mesh and its view of Ceph. */
class MemberAlerts {
  readonly cluster: MemberContext;
  readonly dispatcher: Dispatcher;
  readonly destinations: DestinationStore;
  readonly admin: ChannelAdmin;
  readonly #stop = new AbortController();
  readonly #startedAt: number;
  #seesDamage = false;
  #timer: PeriodicTask | undefined;

  constructor(
    cluster: MemberContext,
    { jobs, secrets }: Pick<NodeContext, "jobs" | "secrets">,
    incidents: () => readonly Incident[],
  ) {
    const { document, self } = cluster;
    const { store, now, steadyNow, log } = cluster.deps;
    const { signal } = this.#stop;
    this.cluster = cluster;
    this.#startedAt = steadyNow();
    const listed = (): string[] => channelIdsIn(document.view().settings);
    this.destinations = new DestinationStore(secrets.replicaOf(destinationSecrets), listed, steadyNow);
    this.dispatcher = new Dispatcher({
      store,
      destinations: this.destinations,
      channels: () => channelsIn(document.view().settings),
      self,
      origin: () => ({ cluster: cluster.options.cluster.name, node: memberName(cluster, self) }),
      observe: () => (this.#isSender() ? this.#observe(incidents()) : null),
      isQuiet: () => this.#isQuiet(),
      hasQuorum: () => cluster.quorum.report().ok,
      isRestarting: () =>
        jobs.list().some(isRollingRestart) ||
        namedMembers(cluster).some(({ handle }) => restartsDaemons(maintainedOf(document, handle), now())),
      peers: () => this.#peers(),
      exchange: async (peer, state) =>
        senderState.parse(await postTo(cluster, peer, requestFor("exchangeAlertState", state), signal)),
      send: (destination, message) => send(destination, message, signal),
      backOff: () => delay(100 + Math.random() * 900, undefined, { ref: false }),
      now,
      steadyNow,
      log,
    });
    this.admin = new ChannelAdmin({
      document,
      dispatcher: this.dispatcher,
      destinations: this.destinations,
      self,
      isSender: () => this.#isSender(),
      nameOf: (peer) => memberName(cluster, peer),
      now,
      steadyNow,
    });
  }

  /** `current` returns the alerts of the node's present membership. It stops this object once the node has left. */
  start(current: () => MemberAlerts | null): void {
    if (this.#stop.signal.aborted) return;
    // A tick is not awaited, because incidents must still be observed during a slow delivery.
    this.#timer ??= new PeriodicTask(() => void (current() === this && this.dispatcher.tick())).start(tickMs);
  }

  async stop(): Promise<void> {
    void this.#timer?.stop();
    await Promise.race([this.dispatcher.idle(), delay(finishMs, undefined, { ref: false })]);
    this.#stop.abort();
    await this.dispatcher.idle();
  }

  #isSender(): boolean {
    return sendersOf(this.cluster).some(({ id }) => id === this.cluster.self);
  }

  #peers(): PeerId[] {
    return otherSenders(this.cluster).map(({ id }) => id);
  }

  #observe(incidents: readonly Incident[]): Observation {
    const { cluster } = this;
    this.#seesDamage = incidents.some(isDamage);
    const { health } = cluster.cephView;
    const isCephKnown =
      fsidOf(cluster.journal.entries()) === null || (health !== null && health.answers !== false);
    return {
      incidents,
      isComplete: cluster.quorum.report().ok && isCephKnown,
      hiddenNodes: hiddenNodes({ members: memberStatuses(cluster) }),
    };
  }

  #isQuiet(): boolean {
    const { document, deps, handle, quorum } = this.cluster;
    if (silencedUntil(document.view().settings, deps.now()) !== null) return true;
    return isExpectedOutage({
      handle,
      uptimeMs: deps.steadyNow() - this.#startedAt,
      hasQuorum: quorum.report().ok,
      isInMaintenance: isMaintained(this.cluster, handle),
      reachesOthers: this.#peers().length > 0,
      seesDamage: this.#seesDamage,
      shutdown: shutdownRecords(document),
    });
  }
}
