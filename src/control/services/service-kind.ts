import { z } from "zod";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { type Handle, isPeerId, type PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { DecisionNumber, Entry } from "#state/journal/types.ts";
import type { PlannedMember, PlannerDeps } from "../engine/planner-deps.ts";
import type { Announcement, AnnouncementContext } from "./announcement.ts";
import type {
  DaemonKind,
  DesiredServices,
  LocalDaemon,
  LocalNode,
  ProbeFailure,
  VirtualIp,
} from "./daemon-kind.ts";
import type { Deployed } from "./placed-daemons.ts";

/** The fields of every service's desired state that say where the service runs. */
export const placementFields = {
  targets: z.array(z.custom<PeerId>(isPeerId)).max(1000),
  count: z.int().min(0).max(1000),
  zone: z.string().min(1).max(63).optional(),
};
export const placementSpec = z.object(placementFields);
export type PlacementSpec = z.output<typeof placementSpec>;

/** A Debian package that a service needs. It counts as installed if its binary or one of its files is present. */
export interface Package {
  readonly name: string;
  /** Default: the name of the package. */
  readonly binary?: string;
  /** Paths below the root of the Ceph runtime. */
  readonly files?: readonly string[];
}

/**
 * A daemon that the operator enables on named members or by count. A feature lists its kinds in `services`, and shared
 * code plans, deploys, restarts, reports and removes them (docs/design/services.md). `Spec` is the desired state.
 */
export interface ServiceKind<
  Spec extends PlacementSpec = PlacementSpec,
  Config = unknown,
  Local extends LocalDaemon<Config> = LocalDaemon<Config>,
> extends DaemonKind<Config, Local> {
  readonly spec: z.ZodType<Spec>;
  /**
   * Named groups of properties of the service's desired state (its spec) that are only valid together. When concurrent
   * edits of the spec are merged, all properties of a group are taken from the same edit. The placement fields, such as
   * `count`, always form one group. Properties that are listed under the name `placement` join that group.
   */
  readonly linkedProperties?: Readonly<Record<string, readonly string[]>>;
  /**
   * The properties of the spec that hold a value for each member. A member's values end when the service is disabled
   * there. Unless such a property is linked, concurrent edits for different members are all kept.
   */
  readonly memberProperties?: readonly string[];
  /** Unlike other daemons, a service must implement `probe`. */
  daemon(node: LocalNode): Local & Required<Pick<LocalDaemon, "probe">>;
  /** A sentence that says what users lose while no daemon of this kind serves. */
  readonly outage: string;
  readonly packages: readonly Package[];
  /**
   * The number of daemons if the operator gives neither members nor a count. Default: one, on the node that receives
   * the request.
   */
  readonly defaultCount?: number;
  /**
   * The types of any helper daemons that run beside the main unit `TYPE.HANDLE`. Each is a unit name without the suffix
   * `.HANDLE`.
   */
  readonly extraUnits?: readonly string[];
  /** The memory that a node's budget reserves for the daemon and its extra units. Default: enough for a Ceph client. */
  readonly memoryBytes?: (budgetBytes: number) => number;
  /**
   * The Ceph application name of the pools in which the daemon stores its state. Such a daemon is placed only when
   * pools accept writes.
   */
  readonly poolApplication?: string;
  /** Null if the daemon does not connect to Ceph. */
  readonly cephx: (DaemonKind["cephx"] & CephClientTraits) | null;
  /**
   * Derives the configuration of the daemon on the member `peer` from the service's desired state. If `peer` is null,
   * returns the configuration for a member that has no member-specific settings. `owner` is the member whose own
   * settings the daemon has taken along, and defaults to `peer`.
   */
  configFor(spec: Spec, peer: PeerId | null, owner?: PeerId): Config;
  /** The members with own settings that follow their daemon when the cluster moves it (`own-settings.ts`). */
  settingsOwners?(spec: Spec): readonly string[];
  /**
   * The address and ports at which the daemon accepts clients. The address is null if the daemon uses its host's
   * address. A kind of daemon that has no clients omits this method.
   */
  listensAt?(config: Config): { readonly address: string | null; readonly ports: readonly number[] };
  /** Probes a gateway for shares from another host, in the gateway's own protocol. Returns null if it answers. */
  probeAt?(host: string, port: number, signal: AbortSignal): Promise<ProbeFailure | null>;
  /** Why the clients would wait long after a move or a restart of this daemon; null if they would not. Runs on any member. */
  restartDelay?(config: Config, deps: Pick<DaemonDeps, "paths" | "run">): Promise<string | null>;
  /** The network (CIDR) in which a host needs an address to run the daemon. */
  requiredNetwork?(spec: Spec): string;
  /** Returns extra rules for choosing the hosts of this service. The service's planner calls this on each run. */
  placement?(round: PlacementRound<Spec, Config>): Promise<PlacementRules>;
  /** Whether the daemon runs on the member that holds the virtual IP. Its `placement` then uses `followVirtualIp`. */
  followsVirtualIp?(spec: Spec): boolean;
  /** The route at which the daemon's host lists the files that clients have open for writing. */
  readonly openFilesRoute?: { readonly path: string };
  /** Like `openFilesRoute`, but only the files whose handles a planned move would end. */
  readonly endangeredFilesRoute?: { readonly path: string };
  /** The virtual IP that this service provides. Only the ingress service implements this. */
  virtualIp?(spec: Spec): VirtualIp;
  /**
   * The port on the virtual IP that the load balancer forwards to the named `service`; null if it does not forward that
   * service. Only the ingress service implements this.
   */
  forwardedPort?(config: Config, service: string, tls: boolean): number | null;
  /** What the cluster announces on the local network while this daemon serves. */
  announce?(config: Config, context: AnnouncementContext): readonly Announcement[];
  /** The URL at which clients reach the daemon of a host with this address, or null if the daemon serves nothing. */
  url?(config: Config, hostAddress: string, context: ReportContext<Spec>): string | null;
  /** The service's configured ports and address, which the API includes in its report of the desired state. */
  summary?(spec: Spec, services: DesiredServices): Readonly<Record<string, boolean | number | string | null>>;
  /** The name of the group that the daemon belongs to, which MicroCeph's clients read as `group_id`. */
  group?(config: Config): string;
}

/** How a service uses Ceph. */
export interface CephClientTraits {
  /** The prefix of the Ceph options that only this daemon reads, for example `rgw_`. */
  readonly optionPrefix?: string;
  /** True if the daemon reads its options only at its start, even those that Ceph marks as changeable at runtime. */
  readonly readsOptionsAtStart?: boolean;
  readonly mountsCephFs: boolean;
  /** True if the daemon has one CephFS session for each connection, so that an eviction ends only that connection. */
  readonly mountsPerConnection?: boolean;
  /** True if the daemon registers under its type in Ceph's service map. */
  readonly inServiceMap: boolean;
  /** True if the daemon reconnects by itself after Ceph has blocklisted it. */
  readonly survivesBlocklist: boolean;
}

export interface PlacementRound<Spec, Config> extends Pick<PlannerDeps, "later" | "listens"> {
  /** Null if the service is not enabled. */
  readonly spec: Spec | null;
  readonly members: readonly PlannedMember[];
  readonly deployed: readonly Deployed<Config>[];
  readonly entries: readonly Entry[];
  readonly virtualIp: VirtualIp | null;
  /**
   * Whether the member that has this handle now already had it at the time of the decision `since`. False if the
   * decision referred to a former member with the same handle.
   */
  readonly isHost: (handle: Handle, since: DecisionNumber) => boolean;
  /**
   * The number of decisions to deploy this service on a host that were abandoned since the last successful deployment
   * there.
   */
  readonly refusals: (handle: Handle) => number;
}

type Fields = Readonly<Record<string, Json>>;

export interface PlacementRules {
  /** True if a daemon must be removed before its successor is deployed. */
  readonly removeFirst?: boolean;
  /** Offline hosts whose daemon is replaced at once, without the usual grace period. */
  readonly lost?: ReadonlySet<Handle>;
  /** Hosts that must not run the daemon. A daemon that runs on one of them is removed. */
  readonly excluded?: ReadonlySet<Handle>;
  /** Further lines for `microceph explain`. */
  readonly reasons?: readonly string[];
  /**
   * Given the hosts that need a deployment, returns the hosts to deploy to in this run of the planner. The other hosts
   * wait for a later run.
   */
  readonly select?: (hosts: readonly Handle[]) => readonly Handle[];
  /** Further fields of the decision that deploys to a host; null if the host has to wait. */
  readonly deploymentFields?: (handle: Handle) => Fields | null;
  /** Further fields of the decision that removes the daemon of a host. */
  readonly removalFields?: (handle: Handle) => Fields;
}

export interface ReportContext<Spec> {
  /** Null if the service was disabled and its daemons are still being removed. */
  readonly spec: Spec | null;
  readonly services: DesiredServices;
  /** The URL of a gateway that follows the virtual IP, and so answers there directly; null if there is none. */
  readonly followerUrl: () => string | null;
}

/** The desired state of a service; null if the service is not enabled, or if its entry cannot be read. */
export function desiredSpec<Spec>(
  kind: { readonly type: string; readonly spec: z.ZodType<Spec> },
  services: DesiredServices,
): Spec | null {
  return kind.spec.safeParse(services[kind.type]).data ?? null;
}
