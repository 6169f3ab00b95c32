import type { Endpoint, InputOf } from "#api/contract/endpoint.ts";
import type { MeshStatus } from "#api/contract/mesh-status.ts";
import type { BudgetedDaemon } from "#ceph/plan/memory-budget.ts";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { KindRegistry } from "#control/services/registry.ts";
import type { ServiceKind } from "#control/services/service-kind.ts";
import type { Endpoints } from "#features/routes.ts";
import type { Condition } from "#health/condition.ts";
import type { Declarations } from "#state/document/key-rules.ts";
import type { Call, HandlersOf } from "./call.ts";
import type { JobKind } from "./define-job.ts";
import type { NamedMember } from "./member/cluster-report.ts";
import { firstMonitorEntry } from "./member/genesis.ts";
import type { AgentSteps, Decisions, MemberContext } from "./member/member-context.ts";
import type { ReconcilerFactory } from "./member/reconciler.ts";
import type { MonitorRecord } from "./monitor-records.ts";
import type { NodeContext, RemovedStorage, ResidentKind } from "./node-context.ts";
import type { SavedConfiguration, SavedSetting } from "./saved-settings.ts";
import type { ReplicatedSecrets } from "./secret-store.ts";
import type { RestartCause, WaitTools } from "./services/restart-wait.ts";
import { countedEntry, countedTypes, serviceEntry } from "./services/service-entries.ts";
import type { IncidentSummary } from "./shown-health.ts";

/** Everything that one feature (a directory under `src/features`) contributes to the daemon. */
export interface Feature<Endpoints> extends AnyFeature {
  readonly endpoints: Endpoints & AnyFeature["endpoints"];
  readonly handlers: HandlersOf<Endpoints>;
}

export interface AnyFeature extends Declarations {
  /** The request and reply schemas of the feature's routes. */
  readonly endpoints: Readonly<Record<string, Endpoint>>;
  readonly handlers: object;
  readonly guards?: Guards;
  /** The kinds of daemons that the feature runs. */
  readonly services?: readonly ServiceKind[];
  /** The feature's secrets that members replicate without a quorum. A backup of the cluster includes them. */
  readonly secrets?: readonly ReplicatedSecrets<object>[];
  /** The jobs that the feature starts, and that resume after a crash. */
  readonly jobs?: readonly JobKind<never>[];
  /** The components that run on every node for as long as the daemon does. */
  readonly resident?: ResidentKind | readonly ResidentKind[];
  /** The feature's reconcilers, which run on every member. */
  readonly reconcilers?: ReconcilerFactory;
  /** The feature's planners and executors, which run on the leader. */
  readonly decisions?: Decisions;
  /** What a member's agent does for the feature's decisions. */
  readonly agentSteps?: AgentSteps;
  /** Writes a new cluster's first settings to the founder's document. The call is repeated after a crash. */
  readonly onFounding?: (cluster: MemberContext) => void;
  /** Whether the feature stores data or a secret outside Ceph's pools. The founding period ends if it does. */
  readonly holdsData?: (cluster: MemberContext, node: NodeContext) => boolean;
  /**
   * Called after this member has deleted a pool or a file system. The feature ends whatever it had configured for that
   * storage, such as snapshot schedules. The call is repeated after a crash.
   */
  readonly onStorageRemoved?: (cluster: MemberContext, storage: RemovedStorage) => void;
  /** Called after this member has renamed a share, for settings that select shares by name. The call is repeated after a crash. */
  readonly onShareRenamed?: (cluster: MemberContext, from: string, to: string) => void;
  /**
   * Lists the feature's settings in another cluster's backup that this cluster lacks, so that a rebuild can restore
   * them. It must not change anything.
   */
  readonly savedSettings?: (
    saved: SavedConfiguration,
    node: NodeContext,
    signal: AbortSignal,
  ) => readonly SavedSetting[] | Promise<readonly SavedSetting[]>;
  /** What the feature's entries rely on in Ceph's monitors. `services` may be those of a backup. */
  readonly monitorRecords?: (services: DesiredServices) => readonly MonitorRecord[];
  /** Waits for the restarts with which the feature reacts to a change, so that the change's job does not end earlier. */
  readonly awaitRestarts?: (cause: RestartCause, node: NodeContext, tools: WaitTools) => Promise<void>;
  /** The programs that the feature runs on this member besides its `services`, for the member's memory budget. */
  readonly memoryUse?: (cluster: MemberContext, node: NodeContext) => readonly BudgetedDaemon[];
  /** What the removal of a member stops or interrupts, in whole sentences for the removal's plan. */
  readonly dependents?: (cluster: MemberContext, member: NamedMember, node: NodeContext) => readonly string[];
  /** The feature's health conditions, each with a stable code. */
  readonly conditions?: (node: NodeContext, mesh: MeshStatus) => readonly Condition[];
  /** The incidents that the feature derives from the conditions of all features. */
  readonly incidents?: (
    node: NodeContext,
    mesh: MeshStatus,
    conditions: readonly Condition[],
  ) => readonly IncidentSummary[];
}

/** The handler of one route, typed by the route's contract. */
export type Handler<Name extends keyof Endpoints> = HandlersOf<Endpoints>[Name];

/**
 * Validation functions (guards), by endpoint name. A feature can register a guard for another feature's endpoint, and
 * the guard then runs before that endpoint's handler. A guard must not change anything. To refuse the request, it
 * throws a MicrocephError.
 */
export type Guards = {
  readonly [Name in keyof Endpoints]?: (input: InputOf<Endpoints[Name]>, call: Call) => void | Promise<void>;
};

export function endpointsOf(features: readonly AnyFeature[]): Endpoints {
  return Object.assign({}, ...features.map(({ endpoints }) => endpoints)) as Endpoints;
}

export function kindsOf(features: readonly AnyFeature[]): KindRegistry {
  return new KindRegistry(features.flatMap(({ services = [] }) => services));
}

export function declarationsOf(features: readonly AnyFeature[]): Required<Declarations> {
  return {
    entries: [
      firstMonitorEntry,
      ...countedTypes.map(countedEntry),
      ...features.flatMap(({ entries = [], services = [] }) => [...entries, ...services.map(serviceEntry)]),
    ],
    keptFacts: features.flatMap(({ keptFacts = [] }) => keptFacts),
    operationSettings: features.flatMap(({ operationSettings = [] }) => operationSettings),
  };
}
