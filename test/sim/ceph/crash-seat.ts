import { randomBytes } from "node:crypto";
import { makeCephKey } from "#ceph/config/keyring.ts";
import type { CephNode } from "#control/ceph-node.ts";
import { kinds, laneWithout, plainMonitors } from "#control/decisions.ts";
import type { Agent, Task } from "#control/engine/agent.ts";
import { Controller, type Planner } from "#control/engine/controller.ts";
import { done } from "#control/engine/done.ts";
import type { CephSecrets, ExecutorDeps } from "#control/engine/executor-deps.ts";
import type { PlannedMember, PlannerDeps } from "#control/engine/planner-deps.ts";
import { cephPlanners, placedMonitors } from "#control/monitors/ceph-planner.ts";
import { cephExecutors } from "#control/monitors/executors.ts";
import { foundKind } from "#control/monitors/origin.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { networksPlanner } from "#features/cluster/networks/planner.ts";
import { departuresOf } from "#features/lifecycle/members/departures.ts";
import { monitorRebuildPlanner } from "#features/lifecycle/recovery/monitor-rebuild.ts";
import { removalPlanner } from "#features/storage/disks/removing/osd-removal.ts";
import { removalExecutors } from "#features/storage/disks/removing/removal-executors.ts";
import { crushPlanner } from "#features/storage/failure-domain/planner.ts";
import type { EntryId, PeerId } from "#ids/ids.ts";
import { signWithClusterKey } from "#mesh/identity/cluster-key.ts";
import { isGoneForGood, networksOf } from "#node/member/cluster-facts.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { addressIn } from "#node/network/interface-facts.ts";
import { Decider } from "#state/journal/decider.ts";
import { removeKind } from "#state/journal/members.ts";
import { catchUp } from "#state/journal/read-records.ts";
import type { Entry } from "#state/journal/types.ts";
import type { CrashableProcess } from "#test/support/crashable-process.ts";
import { key } from "#test/support/journal-records.ts";
import { MemoryCopy } from "#test/support/memory-copy.ts";
import { oneGroup } from "#test/support/placement.ts";
import type { SimulatedCeph } from "#test/support/simulated-ceph.ts";
import {
  type SimulatedVoter,
  type SimulatedVoters,
  silent,
  simulatedCluster,
} from "#test/support/simulated-voter.ts";
import { registeredExecutors, registeredKinds } from "#test/unit/control/registered.ts";
import type { SharedSpecs } from "./crash-runtime.ts";

const withoutData = {
  placement: { read: async () => oneGroup({}, { groups: [] }) },
  erasureFacts: () => ({ hasFailed: false, alsoDown: [] }),
};

export const fsid = "00000000-1111-2222-3333-444444444444";
export const firstNetwork = "10.0.0.0/24";
/** How much faster the planners' clock goes, so that what settles first does so in no time. */
const haste = 50;

export interface VoterParts {
  readonly process: CrashableProcess;
  readonly node: CephNode;
  readonly runtime: (copy: MemoryCopy) => MemberContext;
  readonly voter: SimulatedVoter;
  readonly voters: SimulatedVoters;
  readonly ceph: SimulatedCeph;
  readonly document: SharedSpecs;
  /** Names of the members of etcd, which are all voters. */
  readonly etcd: Set<string>;
  readonly members: () => readonly PlannedMember[];
  readonly addresses: (peer: PeerId) => readonly string[];
  /** Its host and the host's agent, when its daemon lives. */
  readonly ownerOf: (host: string | undefined) => { peer: PeerId; handle: string } | null;
  readonly ask: <T>(to: PeerId, question: (agent: Agent) => Promise<T>) => Promise<T>;
}

export interface Seat {
  readonly copy: MemoryCopy;
  readonly decider: Decider<typeof key>;
  stop(): Promise<void>;
}

/** Lease, journal and controller: the parts of a voter, as the daemon puts them together. */
export function sitDown(parts: VoterParts): Seat {
  const { process, node, voter, voters, ceph, document, etcd, members, ask } = parts;
  process.onDeath(() => voters.time.kill(voter.process));
  voter.beforeTxn = (transaction) => {
    const what = transaction.success.map((operation) => `${operation.do} ${operation.key}`.slice(0, 24));
    return process.step(`etcd ${what.join(", ")}`);
  };
  const copy = new MemoryCopy();
  const runtime = parts.runtime(copy);
  const now = (): number => 1_700_000_000_000 + voters.time.now();
  const decider = new Decider<typeof key>(
    { cluster: simulatedCluster, generation: 1 },
    {
      ...{ etcd: voter.etcd, lease: voter.lease, copy, now, log: silent },
      clusterKey: () => key,
      sign: signWithClusterKey,
    },
  );
  const makeSecrets = () => ({
    adminKey: makeCephKey(randomBytes, now()),
    monKey: makeCephKey(randomBytes, now()),
  });
  const secrets = async () => (await decider.ensureSecret("ceph", makeSecrets)) as unknown as CephSecrets;
  const current = (id: EntryId): Entry => {
    const entry = copy.entries().find((one) => one.id === id);
    if (entry === undefined) throw new MicrocephError("NOT_FOUND", `no entry ${id}`);
    return entry;
  };
  const isUnreachable = (peer: PeerId): boolean => !members().some((one) => one.peer === peer && one.alive);
  const changeOfEtcd = async (what: string, change: () => void): Promise<void> => {
    await process.step(`etcd ${what}`);
    change();
    await process.step(`etcd ${what}: answered`);
  };
  const isBootstrapped = (): boolean =>
    copy.entries().some(({ kind, state }) => kind === kinds.bootstrap && state === "done");
  const specs = () => document.removals;
  const networks = () => networksOf(copy.entries()) ?? { publicNetwork: null, clusterNetwork: null };
  const commands = () => (isBootstrapped() ? node.commands : null);

  const acting: ExecutorDeps = {
    ceph: () => node.commands,
    secrets,
    access: async () => {
      if (node.access === null) throw new MicrocephError("NOT_INITIALIZED", "no Ceph yet");
      const { adminKey } = await secrets();
      const monitors = plainMonitors(
        ceph.hasQuorum ? ceph.mon.monMap().monitors : placedMonitors(copy.entries()),
      );
      return { ...node.access, ...networksOf(copy.entries()), monitors, adminKey };
    },
    sendTask: (to, body: Task) => ask(to, (agent) => agent.execute(body)),
    handed: async (id) => {
      if (!current(id).handed) await decider.handed(id);
    },
    restamp: (id) => decider.restamp(id),
    cancel: (to, { id, number, kind, body }) =>
      ask(to, (agent) => agent.cancel({ entry: id, number, kind, body })),
    voters: {
      remove: async () => undefined,
      removeByHandle: (name) => changeOfEtcd(`member remove ${name}`, () => etcd.delete(name)),
      addLearner: async () => [],
      promote: (name) => changeOfEtcd(`member promote ${name}`, () => etcd.add(name)),
    },
    isGone: (peer) =>
      isGoneForGood(peer, { members: members(), removed: runtime.journal.tombstones(), lost: new Set() }),
    isUnreachable,
    members,
    isConnected: (peer) => !isUnreachable(peer),
    nextSecrets: async (entry) =>
      (await decider.ensureSecret(`ceph-after-${entry.id}`, makeSecrets)) as unknown as CephSecrets,
    storeSecrets: (kept) => decider.putSecret("ceph", { ...kept }),
    alive: () => new Map(members().flatMap((one) => (one.alive ? [[one.handle as string, one.peer]] : []))),
    removals: specs,
    services: () => ({}),
    callMs: () => 1000,
    current,
    addressesOf: parts.addresses,
    adopt: async (access) => node.configure(access),
  };

  const found: Planner = async () => {
    if (copy.entries().length > 0) return [];
    const networks = { publicNetwork: firstNetwork, clusterNetwork: null };
    const body = { founder: voter.peer, name: "lab", acceptors: [], ...networks };
    return [{ kind: foundKind, body, agent: null, reason: "n1 founds it", lane: foundKind }];
  };
  const bootstrap: Planner = async () => {
    if (copy.entries().some(({ kind, state }) => kind === kinds.bootstrap && state !== "abandoned"))
      return [];
    const body = {
      ...{ fsid, handle: "n1", address: "10.0.0.1" },
      ...{ publicNetwork: firstNetwork, clusterNetwork: null },
    };
    return [{ kind: kinds.bootstrap, body, agent: voter.peer, reason: "first", lane: "seats" }];
  };
  const departures = departuresOf(runtime, {
    members,
    removeKernelKeys: async () => [],
    etcd: async () => [...etcd],
    explain: () => undefined,
    key: () => key,
    callMs: () => 1000,
  });
  let again: NodeJS.Timeout | undefined;
  const planning: PlannerDeps = {
    kinds: registeredKinds,
    self: voter.peer,
    members,
    isUnreachable,
    voters: async () => members().flatMap(({ handle, peer }) => (etcd.has(handle) ? [peer] : [])),
    monitorsLost: () => [],
    hasMonitorQuorum: () => true,
    lostForGood: () => new Set(),
    networks: () => ({
      ...networks(),
      own: parts.addresses(voter.peer).map((address) => address.replace(/\d+$/, "0/24")),
    }),
    addressIn,
    entries: () => copy.entries(),
    ceph: commands,
    cephChanges: () => 0,
    fileSystems: () => 0,
    removals: () => ({}),
    setting: () => undefined,
    services: () => ({}),
    later: (ms) => {
      clearTimeout(again);
      again = setTimeout(() => controller.wake(), ms / haste).unref();
    },
    zones: () => ({ members: new Map(), former: new Set() }),
    estimate: async () => ({ moved: { copies: 0, bytes: 0, pools: [] }, obstacles: [], losses: [] }),
    handOver: () => undefined,
    explain: () => undefined,
    now: () => performance.now() * haste,
  };
  const atOnce = { settleMs: 0, crushPauseMs: 0, unusedPauseMs: 0, quietMs: 0, freeMoveBytes: 0 };
  const controller: Controller = new Controller(
    { idleMs: 20, retryMs: { first: 5, longest: 20 }, repeatMs: { first: 50, longest: 500 } },
    {
      epoch: () => (voter.lease.shaky() ? null : (voter.lease.held()?.epoch ?? null)),
      writer: decider,
      openEntries: () => copy.openEntries(),
      laneOf: laneWithout(isUnreachable),
      planners: {
        found,
        bootstrap,
        rebuild: monitorRebuildPlanner(runtime),
        networks: networksPlanner(runtime),
        departures: departures.planner,
        removals: removalPlanner({
          ceph: commands,
          specs,
          entries: () => copy.entries(),
          ownerOf: (uuid) => parts.ownerOf(ceph.osds.find((osd) => osd?.uuid === uuid)?.host),
          ...withoutData,
          now: () => 0,
          isOfflineMember: () => false,
          guard: { holdOf: async () => null },
          forget: (uuid) => document.setRemoval(uuid, null),
          explain: () => undefined,
          later: () => undefined,
        }),
        crush: crushPlanner(atOnce, planning),
        ...cephPlanners({ daemonLimit: 3 }, planning),
      },
      executors: {
        ...cephExecutors(acting, [
          ...registeredExecutors,
          (deps, tools) =>
            removalExecutors({
              ...deps,
              ...tools,
              ...withoutData,
              specs,
              requesterObjection: async () => null,
              permit: () => ({ requestUnless: (check) => check(), confirm: async () => undefined }),
            }),
        ]),
        [removeKind]: departures.executor,
        [foundKind]: async ({ reason }) => done(reason),
      },
      // Its idle time is short enough.
      later: () => undefined,
      now: () => performance.now(),
      circumstances: () => JSON.stringify([planning.members(), specs()]),
      log: silent,
    },
  );
  // A new process reads the journal before it decides.
  catchUp(voter.etcd, copy)
    .catch(() => undefined)
    .then(() => {
      if (!process.alive) return;
      voter.lease.on("taken", () => controller.wake());
      voter.lease.on("lost", () => controller.leaseLost());
      voter.lease.start();
      controller.start();
    });
  process.onDeath(() => void controller.stop());
  return { copy, decider, stop: () => controller.stop() };
}
