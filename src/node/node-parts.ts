import { networkInterfaces } from "node:os";
import { join } from "node:path";
import type { EventData } from "#api/contract/events.ts";
import { ApiServer } from "#api/server.ts";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { daemonUser } from "#ceph/daemons/accounts.ts";
import { managerRoutes } from "#ceph/orchestrator/manager-routes.ts";
import { ProcessRunner } from "#ceph/runner/process-runner.ts";
import { startDetached, startInSystemd } from "#ceph/runner/start-supervisor.ts";
import { Discovery } from "#discovery/discovery.ts";
import { messageOf } from "#errors/microceph-error.ts";
import { outcomeOfJob } from "#features/outcomes.ts";
import { discardIdentity, type NodeIdentity } from "#mesh/identity/node-identity.ts";
import { type LobbyHandler, LobbyHost } from "#mesh/lobby/lobby-host.ts";
import { onceStarted } from "#mesh/lobby/once-started.ts";
import type { InterfaceFact } from "#mesh/membership/cidr.ts";
import type { MembershipHooks } from "#mesh/membership/context.ts";
import { Membership } from "#mesh/membership/membership.ts";
import { runProgram } from "#process/run-program.ts";
import { EventRing } from "#state/store/event-ring.ts";
import type { LocalStore } from "#state/store/local-store.ts";
import { writerKey } from "#state/store/newer-store.ts";
import { openOrSetAside } from "#state/store/set-aside.ts";
import { runningBuild } from "#version/build.ts";
import { productVersion } from "#version/version.ts";
import type { DuplicateGuard } from "./duplicates/duplicate-guard.ts";
import { readHardware } from "./duplicates/hardware.ts";
import { makeDuplicateGuard } from "./duplicates/make-guard.ts";
import { EventLog } from "./events/event-log.ts";
import { HealthWatch } from "./events/health-watch.ts";
import { DiscoveredPeers } from "./events/peer-events.ts";
import type { AnyFeature } from "./feature.ts";
import { type JobRunner, Jobs } from "./jobs.ts";
import { restoreLogLevel } from "./log-level.ts";
import { memberView } from "./member/admission/lobby-answers.ts";
import { meshStatusOf } from "./mesh-status.ts";
import { isHostLocalNode } from "./network/host-local.ts";
import { StaticPeers } from "./network/static-peers.ts";
import type { NodeContext } from "./node-context.ts";
import { isShut } from "./node-reset.ts";
import { served } from "./served.ts";
import { shownHealth } from "./shown-health.ts";
import { bootId, firstStart } from "./startup/first-start.ts";
import { openIdentity } from "./startup/open-identity.ts";

/** The number of events that are stored for replay. Each takes a few hundred bytes. */
const maxStoredEvents = 10_000;

/** The components that every node runs, whether or not it is a member. */
export interface NodeParts {
  readonly store: LocalStore;
  readonly health: HealthWatch;
  readonly events: EventLog;
  readonly discoveredPeers: DiscoveredPeers;
  readonly identity: NodeIdentity;
  readonly runner: ProcessRunner;
  readonly lobby: LobbyHost;
  readonly discovery: Discovery;
  readonly membership: Membership;
  readonly duplicates: DuplicateGuard;
  readonly staticPeers: StaticPeers;
  readonly jobs: Jobs;
  readonly api: ApiServer;
}

interface PartHooks {
  /** Resolves when the API is listening. It never resolves if the API cannot be opened. */
  readonly started: () => Promise<void>;
  /** The metrics in Prometheus' text format. */
  readonly metrics: () => string;
  readonly interfaces: () => readonly InterfaceFact[];
  readonly membership: MembershipHooks;
  /** Stops this daemon and starts another one in the same process. */
  readonly restart: () => void;
}

/** Creates a node's components from its state directory. The components do not use `node` until all of them exist. */
export async function openParts(
  node: NodeContext,
  features: readonly AnyFeature[],
  hooks: PartHooks,
): Promise<NodeParts> {
  const { settings, log } = node;
  const { store, setAside } = openOrSetAside(join(settings.stateDir, "state.db"));
  restoreLogLevel({ log, store });
  try {
    store.put(writerKey, runningBuild);
  } catch (error) {
    // A full disk must not keep the node from starting.
    log.warn({ error: messageOf(error) }, "could not record this build in the local state");
  }
  if (setAside) log.error(setAside, "the local state was damaged and has been moved aside");
  const identity = await openIdentity(settings.stateDir, { store, hardware: readHardware, log });
  const events = new EventLog({
    ring: new EventRing({ limit: maxStoredEvents }, { store }),
    self: identity.peerId,
    now: () => node.now(),
    log,
  });
  const discoveredPeers = new DiscoveredPeers(events);
  const health = new HealthWatch({ events, read: () => healthOf(node, features) });
  const paths = cephPaths(settings.stateDir);
  const start = settings.runner === "systemd" ? startInSystemd(runProgram, log) : startDetached;
  const runner = new ProcessRunner(
    { directory: paths.supervisors, start, dropsPrivileges: !settings.daemonsAsRoot },
    { log },
  );
  await runner.open();

  // To other nodes, a host-local node is switched off. Otherwise fresh nodes would wait for its cluster to admit them.
  const isHostLocal = (): boolean => isHostLocalNode(store, node.cluster);
  const handler: LobbyHandler = onceStarted(hooks.started, (from, request) =>
    membership.handleLobby(from, request),
  );
  const lobby: LobbyHost = new LobbyHost(
    { identity, listen: ["0.0.0.0", "::"], port: settings.lobbyPort },
    {
      handler: (from, request) => duplicates.handleLobby(from, request, handler),
      isClosed: isHostLocal,
      log,
    },
  );
  const discovery = new Discovery(
    settings.interfaces === undefined ? {} : { interfaces: settings.interfaces },
    { log, readInterfaces: () => (isHostLocal() ? {} : networkInterfaces()) },
  );
  const staticPeers = new StaticPeers(settings.peers, store);
  const membership = new Membership(
    {
      name: settings.name,
      version: productVersion,
      bootedAt: firstStart(store, bootId(), node.now()),
      settings: {
        expect: settings.expect,
        windowShut: settings.windowShut || (await isShut(settings.stateDir)),
        clusterName: settings.clusterName,
      },
    },
    {
      identity,
      lobby,
      lobbyPort: () => lobby.port,
      staticPeers: () => staticPeers.list(),
      discovery,
      store,
      log,
      interfaces: () => hooks.interfaces(),
      disks: () => ({
        count: node.disks.available.length,
        bytes: node.disks.available.reduce((sum, disk) => sum + disk.sizeBytes, 0),
      }),
      memberView: () => (node.cluster === null ? null : memberView(node.cluster)),
      hooks: hooks.membership,
    },
  );
  const duplicates = await makeDuplicateGuard(identity.peerId, settings, {
    runner,
    membership,
    staticPeers,
    store,
    discovery,
    log,
    isHostLocal,
    interfaces: () => hooks.interfaces(),
    lobbyPort: () => lobby.port,
    replaceKey: () => {
      try {
        membership.release();
        discardIdentity(settings.stateDir);
      } catch (error) {
        log.error({ error: messageOf(error) }, "could not replace this node's key");
        return false;
      }
      hooks.restart();
      return true;
    },
    onChange: () => health.checkSoon(),
    now: () => node.now(),
    steadyNow: () => node.steadyNow(),
  });
  const kinds = features.flatMap(({ jobs = [] }) => jobs);
  const jobs = new Jobs({
    store,
    outcomeOf: outcomeOfJob,
    cancellable: kinds.filter(({ cancellable }) => cancellable).map(({ kind }) => kind),
    runners: Object.fromEntries(
      kinds.map((job): [string, JobRunner] => [job.kind, (request, tools) => job.run(node, request, tools)]),
    ),
    now: () => node.now(),
    log,
    onChange: (job) => {
      const { id, kind, state, step, progress } = job;
      const data = { id, kind, state, step: step.slice(0, 4096), progress };
      if (node.cluster) node.cluster.relay.publish("job.changed", data);
      else events.emit("job.changed", data);
    },
  });
  const api = new ApiServer(
    {
      socketPath: join(settings.stateDir, "control.socket"),
      version: productVersion,
      // Ceph's manager uses a restricted API socket when it runs as an unprivileged user. Open that socket even with
      // `--run-as root`, because a manager that was started before that option was set still uses it.
      ...(settings.snap === undefined && {
        restricted: { path: paths.managerSocket, group: daemonUser, routes: managerRoutes },
      }),
    },
    { ...served(node, features, hooks.metrics), log },
  );
  return {
    store,
    identity,
    events,
    discoveredPeers,
    health,
    runner,
    lobby,
    discovery,
    membership,
    duplicates,
    staticPeers,
    jobs,
    api,
  };
}

function healthOf(node: NodeContext, features: readonly AnyFeature[]): EventData<"health.changed"> {
  const mesh = meshStatusOf(node);
  const conditions = node.conditions(mesh);
  const health = node.cluster?.cephView.health ?? null;
  // An incident can only turn the reported health from HEALTH_OK into a warning, so compute incidents only if Ceph
  // reports HEALTH_OK. That saves work, because this function runs after every burst of events.
  const incidents =
    health?.status === "HEALTH_OK"
      ? features.flatMap((feature) => feature.incidents?.(node, mesh, conditions) ?? [])
      : [];
  const ceph = shownHealth(health, conditions, incidents);
  return {
    ceph: ceph?.status ?? null,
    checks: ceph?.checks.map(({ code }) => code) ?? [],
    conditions: conditions.map(({ code }) => code),
  };
}
