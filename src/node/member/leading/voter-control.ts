import { randomBytes } from "node:crypto";
import { makeCephKey } from "#ceph/config/keyring.ts";
import { installedKeyKind } from "#ceph/daemons/key-kind.ts";
import {
  bootstrapPayload,
  type CephAccess,
  kinds,
  lanes,
  laneWithout,
  plainMonitors,
} from "#control/decisions.ts";
import type { Task } from "#control/engine/agent.ts";
import { Controller, type Proposal } from "#control/engine/controller.ts";
import type { CephSecrets, ExecutorDeps } from "#control/engine/executor-deps.ts";
import { pacedRestamp, restampLimits } from "#control/engine/hand-over.ts";
import { Repeats } from "#control/engine/repeats.ts";
import { cephPlanners, placedMonitors } from "#control/monitors/ceph-planner.ts";
import { cephExecutors } from "#control/monitors/executors.ts";
import { isolatedLeaderPlanner } from "#control/monitors/isolated-leader.ts";
import { hasOlderCipher, isGuest, originOf } from "#control/monitors/origin.ts";
import { keyMaker } from "#control/renew-key.ts";
import { MicrocephError, noCeph } from "#errors/microceph-error.ts";
import type { EntryId, Handle, PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { ClusterKey } from "#mesh/identity/cluster-key.ts";
import type { EtcdMember } from "#state/etcd/etcd-api.ts";
import type { EtcdClient } from "#state/etcd/etcd-client.ts";
import { addLearner, handleOf, promoteLearner, removeMember } from "#state/etcd/voters.ts";
import type { Decider } from "#state/journal/decider.ts";
import { formatKind } from "#state/journal/format.ts";
import { replaceKeyKind } from "#state/journal/seals.ts";
import type { Entry } from "#state/journal/types.ts";
import type { LeaseKeeper } from "#state/lease/lease-keeper.ts";
import { admissionControl } from "../admission/admission-planner.ts";
import {
  expelKind,
  expelledBy,
  recordOnlyExecutor,
  resignationPlanner,
  spareKind,
} from "../admission/expulsions.ts";
import { endFoundingIfUsed } from "../admission/founding-period.ts";
import { requestedRemovals } from "../admission/returned-members.ts";
import { fsidOf, isGoneForGood, lostForGood, networksOf, recoveredKind } from "../cluster-facts.ts";
import { isAlive } from "../cluster-report.ts";
import { formatExecutor, formatPlanner } from "../formats/format-switch.ts";
import { bootstrapPlanner, cephSecret, genesisPlanner } from "../genesis.ts";
import type { MemberContext } from "../member-context.ts";
import { monitorReportOf } from "../monitors/monitor-report.ts";
import { mustMonitorsMove } from "../monitors/moved-monitors.ts";
import { methods } from "../network/member-rpc.ts";
import { recoveryPlanner } from "../recovery/recovery.ts";
import { ClusterKeys } from "../voting/cluster-keys.ts";
import { electorateKind, votersNamed, votersSetting } from "../voting/electorate.ts";
import { keyReplacementExecutor, keyReplacementPlanner } from "../voting/key-replacement.ts";
import { lateChanges } from "../voting/late-changes.ts";
import { otherLiveVoters } from "../voting/other-voter.ts";
import { circumstancesOf } from "./circumstances.ts";
import { leaderContext } from "./leader-context.ts";
import { plannedMembers } from "./planned-members.ts";
import { SoonestTimer } from "./soonest-timer.ts";

export interface VoterControlDeps {
  readonly decider: Decider<ClusterKey>;
  readonly lease: LeaseKeeper;
  readonly client: EtcdClient;
  /** Opens the etcd sockets for all voters and learners. */
  readonly updateVoterSockets: () => Promise<void>;
  /** Called when a voter has been removed from etcd. */
  readonly onRemoved: (voter: Handle) => void;
  /** Called once the cluster's key has been read, so that decisions can be signed. */
  readonly onKey: () => void;
  /** Checks and repairs this voter's etcd. Returns false if damage remains or cannot be ruled out. */
  readonly isIntact: () => Promise<boolean>;
}

const taskTimeoutMs = 180_000;
const voterTimeoutMs = 60_000;
const longestCallMs = 30_000;
const shortestCallMs = 500;
/** The desired number of managers, and of metadata servers. */
export const daemonLimit = 3;

/** What a voter decides and executes while it is the leader. */
export class VoterControl {
  readonly #runtime: MemberContext;
  readonly #deps: VoterControlDeps;
  readonly keys: ClusterKeys;
  /** Delays the open decisions that need a new number again and again. */
  readonly restamps: Repeats;
  readonly #reasons = new Map<string, readonly string[]>();

  constructor(runtime: MemberContext, deps: VoterControlDeps) {
    this.#runtime = runtime;
    this.#deps = deps;
    this.keys = new ClusterKeys(runtime, deps.decider, deps.onKey);
    // The completion of a decision ends the pauses, because that decision may have superseded the paused decisions.
    const completed = (): number => runtime.journal.entries().filter(({ state }) => state === "done").length;
    this.restamps = new Repeats(restampLimits, {
      now: () => runtime.deps.steadyNow(),
      circumstances: () => `${completed()} ${this.#circumstances()}`,
    });
  }

  #circumstances(): string {
    return `${this.#deps.lease.held()?.epoch} ${circumstancesOf(this.#runtime)}`;
  }

  /** Creates this voter's controller, with everything that its planners and executors need. */
  controller(): Controller {
    const runtime = this.#runtime;
    const { decider, lease, client } = this.#deps;
    const { deps, journal, mesh } = runtime;
    // When the timer fires, all planners run again.
    const timer = new SoonestTimer(() => controller.wake());
    const later = (ms: number): void => timer.after(ms);
    const admission = admissionControl(runtime, { writer: decider, later }, () => this.keys.key());
    const genesis = genesisPlanner(runtime, decider, () => this.keys.key());
    const isUnreachable = (peer: PeerId): boolean => runtime.isGone(peer);
    // The timeout for a Ceph command is about half of the lease's remaining time. Ceph cannot reject the commands of a
    // former leader, so each command must end well before another voter can acquire the lease.
    const callMs = (): number => Math.min(longestCallMs, Math.max(shortestCallMs, lease.remaining() / 2));
    const leader = leaderContext(runtime, {
      etcd: async () => (await client.memberList()).flatMap((member) => handleOf(member) ?? []),
      voters: async () => votersAmong(await client.memberList(), journal.members()),
      key: () => this.keys.key(),
      callMs,
      later,
      handOver: () => lease.resign(),
      explain: (subject, reasons) => this.#explain(subject, reasons),
    });
    const current = (id: EntryId): Entry => {
      const entry = journal.entry(id);
      if (!entry) throw new MicrocephError("NOT_FOUND", `no journal entry ${id}`);
      return entry;
    };
    const executorDeps: ExecutorDeps = {
      ceph: () => deps.cephNode.commands,
      secrets: () => this.#secrets(),
      access: async (signal) => {
        const access = await this.access(signal);
        if (!access) throw noCeph();
        return access;
      },
      sendTask: (peer, task, signal) => this.#sendTask(peer, task, signal),
      handed: async (entry) => {
        if (!current(entry).handed) await decider.handed(entry);
      },
      restamp: pacedRestamp((entry) => decider.restamp(entry), this.restamps),
      cancel: async (peer, entry, signal) => {
        const body = { entry: entry.id, number: { ...entry.number }, kind: entry.kind, body: entry.body };
        if (peer === runtime.self) return runtime.agent.cancel(body);
        return (await mesh.request(peer, methods.cancel, body, { deadlineMs: 10_000, signal })) === true;
      },
      voters: {
        remove: async (id, name) => {
          const members = await client.memberList();
          if (!members.some((member) => member.id === id)) return;
          await removeMember(client, name, { deadlineMs: voterTimeoutMs });
          this.#deps.onRemoved(name);
        },
        removeByHandle: async (name, signal) => {
          await removeMember(client, name, { deadlineMs: voterTimeoutMs, signal });
          this.#deps.onRemoved(name);
        },
        addLearner: (name) => this.#addLearner(name),
        promote: (name, signal) => promoteLearner(client, name, { deadlineMs: voterTimeoutMs, signal }),
      },
      current,
      nextSecrets: async (entry) => {
        const name = `${cephSecret}-after-${entry.id}`;
        const secret = await decider.ensureSecret(name, async () => {
          const make = await keyMaker(deps.cephNode);
          return { adminKey: make(), monKey: make() };
        });
        return bootstrapPayload.parse(secret);
      },
      storeSecrets: (secrets) => decider.putSecret(cephSecret, { ...secrets }),
      alive: () =>
        new Map(
          plannedMembers(runtime).flatMap(({ handle, peer, alive }) => (alive ? [[handle, peer]] : [])),
        ),
      addressesOf: (peer) => (isAlive(runtime, peer) ? runtime.addressesOf(peer) : null),
      adopt: async (access) => {
        await deps.cephNode.configure(access);
        deps.cephNode.commands?.reconnect();
      },
      removals: () => requestedRemovals(runtime),
      services: () => runtime.document.view().services,
      isGone: (peer) =>
        isGoneForGood(peer, {
          members: plannedMembers(runtime),
          removed: journal.tombstones(),
          lost: lostForGood(journal.entries()),
        }),
      isUnreachable,
      members: () => plannedMembers(runtime),
      isConnected: (peer) => peer === runtime.self || mesh.connectionCount(peer) > 0,
      callMs,
    };
    const features = deps.decisions.map((decisions) => decisions(runtime, leader));
    const registered = features.flatMap(({ executors = [] }) => executors);
    const controller: Controller = new Controller(
      {
        idleMs: 5_000,
        retryMs: { first: 500, longest: 15_000 },
        repeatMs: { first: 10_000, longest: 600_000 },
      },
      {
        epoch: () => {
          const held = lease.held();
          return held !== null && !lease.shaky() && this.keys.isHere() ? held.epoch : null;
        },
        writer: decider,
        openEntries: () => journal.openEntries(),
        laneOf: laneWithout(isUnreachable, () => mustMonitorsMove(runtime)),
        planners: {
          genesis,
          admission: async (signal, epoch) => {
            // A founder admits no other nodes until its own admission is complete, because a claim must include the
            // sender's membership certificate.
            if (deps.membership.lifecycle.state !== "member") return [];
            endFoundingIfUsed(runtime);
            while (await admission.step(signal, epoch)) if (signal.aborted) break;
            return [];
          },
          bootstrap: bootstrapPlanner(runtime),
          recovery: recoveryPlanner(runtime),
          lostVotes: () => this.#planLostVotes(),
          lateChanges: lateChanges({ entries: () => journal.entries(), etcd: () => client.memberList() }),
          keyReplacement: keyReplacementPlanner(runtime),
          format: formatPlanner(runtime, (reasons) => this.#explain("format", reasons)),
          standDown: resignationPlanner(runtime, () => lease.resign()),
          isolatedLeader: isolatedLeaderPlanner({
            ...leader,
            isCephSilent: () => runtime.cephView.misses > 0,
            successors: () => otherLiveVoters(runtime),
            report: (peer, signal) => monitorReportOf(runtime, peer, signal),
            log: deps.log,
          }),
          ...Object.fromEntries(features.flatMap(({ planners }) => Object.entries(planners))),
          ...cephPlanners({ daemonLimit }, leader),
        },
        executors: {
          ...cephExecutors(executorDeps, registered),
          [recoveredKind]: recordOnlyExecutor,
          [kinds.takeOver]: recordOnlyExecutor,
          [expelKind]: recordOnlyExecutor,
          [spareKind]: recordOnlyExecutor,
          [electorateKind]: recordOnlyExecutor,
          [formatKind]: formatExecutor(runtime),
          [replaceKeyKind]: keyReplacementExecutor(
            (entry) => this.keys.successorBy(entry),
            async () => {
              const key = await this.keys.read();
              return key.successor ?? key;
            },
          ),
        },
        later,
        now: deps.steadyNow,
        circumstances: () => this.#circumstances(),
        log: deps.log,
      },
    );
    return controller;
  }

  /** Replaces the etcd member of each voter that has reported the loss of its etcd data. */
  async #planLostVotes(): Promise<Proposal[]> {
    const { journal, presence, lostVoters, self } = this.#runtime;
    if (lostVoters.size === 0) return [];
    const members = await this.#deps.client.memberList();
    const expelled = expelledBy(journal.entries());
    const proposals = [...lostVoters].flatMap((peer): Proposal[] => {
      const handle = journal.members().get(peer)?.handle;
      const voter = members.find((member) => handle !== undefined && handleOf(member) === handle);
      if (handle === undefined || voter === undefined || presence.stateOf(peer) !== "alive") return [];
      if (expelled.has(peer) || peer === self) return [];
      const body = { peer, handle, replaces: voter.id };
      const reason = `the etcd of ${handle} has lost its data or is damaged`;
      return [{ kind: kinds.voter, body, agent: peer, reason, lane: lanes.votes }];
    });
    if (proposals.length === 0 || journal.openEntries().some(({ kind }) => kind === kinds.voter)) return [];
    // Replace another voter's etcd only if this voter's etcd is intact. The other voter may have the only intact copy
    // of a secret that is damaged here.
    return (await this.#deps.isIntact()) ? proposals : [];
  }

  /**
   * The explanations that the planners have given for their plans, by the subject of the plan. They cover only the
   * plans that this voter has made as the leader.
   */
  reasons(): ReadonlyMap<string, readonly string[]> {
    return this.#reasons;
  }

  #explain(subject: string, planned: readonly string[]): void {
    const voters = subject === "seats" ? votersNamed(this.#runtime) : undefined;
    const limit = `the voter and monitor roles are restricted to ${voters}; see: microceph mesh setting get ${votersSetting}`;
    const reasons = voters === undefined ? planned : [...planned, limit];
    const before = this.#reasons.get(subject);
    if (before?.join() === reasons.join()) return;
    this.#reasons.set(subject, reasons);
    this.#runtime.deps.log.info({ subject, reasons }, "planned");
  }

  async #sendTask(peer: PeerId, task: Task, signal: AbortSignal): Promise<Json> {
    const { mesh, agent, self } = this.#runtime;
    if (peer === self) return agent.execute(task);
    const body = { ...task, number: { ...task.number } } as unknown as Json;
    return mesh.request(peer, methods.obey, body, { deadlineMs: taskTimeoutMs, signal });
  }

  async #secrets(): Promise<CephSecrets> {
    const { now, cephNode } = this.#runtime.deps;
    const secret = await this.#deps.decider.ensureSecret(cephSecret, async () => {
      const isOlder = hasOlderCipher(this.#runtime.journal.entries());
      const kind = isOlder ? "aes" : await installedKeyKind(cephNode.deps);
      const make = (): string => makeCephKey(randomBytes, now(), kind);
      return { adminKey: make(), monKey: make() };
    });
    return bootstrapPayload.parse(secret);
  }

  /** The access data for Ceph; null until Ceph has been bootstrapped. */
  async access(signal: AbortSignal): Promise<CephAccess | null> {
    const { journal, deps } = this.#runtime;
    const fsid = fsidOf(journal.entries());
    if (fsid === null) return null;
    const secrets = bootstrapPayload.parse(await this.#deps.decider.getSecret(cephSecret));
    const urgent = [...journal.members().keys()].some((peer) => this.#runtime.isGone(peer));
    const map = await deps.cephNode.commands
      ?.monMap({ deadlineMs: 3000, signal, urgent })
      .catch(() => undefined);
    const entries = journal.entries();
    // If the monitors do not answer, their addresses normally come from the journal. The journal does not track the
    // monitors of an adopted Ceph, so use the last known addresses in that case.
    const seen = map ?? (isGuest(entries) ? (deps.cephNode.access ?? originOf(entries).adopted) : undefined);
    const monitors = plainMonitors(seen?.monitors ?? placedMonitors(entries));
    // The networks are read from the journal only after the `await`s above. A network change may have been decided in
    // the meantime, and a member that received the old networks would revert that change.
    const networks = networksOf(journal.entries());
    if (networks === null) return null;
    const { publicNetwork, clusterNetwork } = networks;
    return { fsid, adminKey: secrets.adminKey, publicNetwork, clusterNetwork, monitors };
  }

  async #addLearner(name: Handle): Promise<{ handle: Handle; peer: PeerId }[]> {
    const members = await addLearner(this.#deps.client, name, { deadlineMs: voterTimeoutMs });
    await this.#deps.updateVoterSockets();
    return membersAmong(members, this.#runtime.journal.members());
  }
}

type Members = ReadonlyMap<PeerId, { readonly handle: Handle }>;

/** The etcd members that the journal lists as members of the cluster. */
function membersAmong(etcd: readonly EtcdMember[], members: Members): { handle: Handle; peer: PeerId }[] {
  const named = new Map([...members].map(([peer, { handle }]) => [handle as string, { handle, peer }]));
  return etcd.flatMap((member) => named.get(handleOf(member) ?? "") ?? []);
}

/** The etcd members that vote. Learners do not vote yet. */
export function votersAmong(etcd: readonly EtcdMember[], members: Members): PeerId[] {
  const voting = etcd.filter(({ learner }) => !learner);
  return membersAmong(voting, members).map(({ peer }) => peer);
}
