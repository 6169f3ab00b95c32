import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import type { QuorumMember } from "#ceph/plan/quorum.ts";
import type { Handle, PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import type { HeldVirtualIp, OsdRemoval } from "#state/document/cluster-document.ts";
import type { Entry } from "#state/journal/types.ts";
import type { CrushChange, CrushEstimate } from "../crush/crush-estimate.ts";
import type { KindRegistry } from "../services/registry.ts";

/** A member as the planners see it. */
export interface PlannedMember extends QuorumMember {
  /** The member's address in the public network. */
  readonly address: string | null;
  /** All addresses that the member has published. */
  readonly addresses: readonly string[];
  /** True if the member has published at least one OSD. */
  readonly hasOsds?: boolean;
  /**
   * True if the member has been offline for so long that its manager and metadata server are replaced on other members.
   */
  readonly servicesLost: boolean;
  /** The bytes that the member lacks for one more daemon; 0 or absent if it has enough memory or does not report it. */
  readonly memoryShortfall?: number;
  /**
   * True if the setting `voters` excludes this member from voting, and nothing else makes the member avoid roles. Its
   * `rolePreference` is then "away" (roles are moved off the member), but that applies only to the voter and the
   * monitor. The member may run all other daemons.
   */
  readonly isBarredFromVoting?: boolean;
  /** The virtual IPs that the member held when it last published its facts. */
  readonly virtualIps?: readonly HeldVirtualIp[] | undefined;
  /** The members that this member cannot reach, although others can. */
  readonly unreached?: readonly string[] | undefined;
  /** True if the member is in a maintenance for which the gateways behind the virtual IP move to other members. */
  readonly isHandingOver?: boolean;
}

/** Ceph's networks. Each is a CIDR or a comma-separated list of them. */
export interface Networks {
  readonly publicNetwork: string | null;
  readonly clusterNetwork: string | null;
  /** The subnets of this node, to which the monitors may move without an operator's request. */
  readonly own: readonly string[];
}

export interface PlannerDeps {
  readonly self: PeerId;
  readonly members: () => readonly PlannedMember[];
  /** Whether a member is unreachable for a reason other than maintenance. */
  readonly isUnreachable: (peer: PeerId) => boolean;
  /** The members that an operator has declared permanently lost. */
  readonly lostForGood: () => ReadonlySet<PeerId>;
  readonly networks: () => Networks;
  readonly addressIn: (addresses: readonly string[], network: string) => string | null;
  /** Returns the monitors that have been out of quorum for longer than the grace period. */
  readonly monitorsLost: (monitors: readonly Handle[]) => readonly Handle[];
  /** Whether a quorum of monitors answered this node's last status request. */
  readonly hasMonitorQuorum: () => boolean;
  /** The names of the monitors in the last monitor map that this node has seen. */
  readonly mappedMonitors?: () => readonly string[] | undefined;
  /** etcd's voters, from a linearizable read. */
  readonly voters: () => Promise<readonly PeerId[]>;
  readonly entries: () => readonly Entry[];
  /** Null before Ceph is bootstrapped. */
  readonly ceph: () => CephCommands | null;
  /** A counter that increases with every change of Ceph's maps that this node learns of. */
  readonly cephChanges: () => number;
  /** The number of file systems, as this node last saw it; null until Ceph has answered for the first time. */
  readonly fileSystems: () => number | null;
  /** Reads a setting from the cluster's document. */
  readonly setting: (name: string) => string | undefined;
  /** The requested OSD removals, by the OSD's uuid. */
  readonly removals: () => Readonly<Record<string, OsdRemoval>>;
  /** The desired state of the services in the document, by name. */
  readonly services: () => Readonly<Record<string, Json>>;
  readonly kinds: KindRegistry;
  /**
   * The zones of the CRUSH map's host buckets. `members` maps the name of a host bucket to the zone of the member that
   * it stands for, and `names` maps it to that member's name. `former` lists the host buckets of removed members.
   */
  readonly zones: () => {
    readonly members: ReadonlyMap<string, string | null>;
    readonly former: ReadonlySet<string>;
    readonly names?: ReadonlyMap<string, string>;
  };
  /** Estimates how much data a change of the CRUSH map would move, and finds obstacles to the change. */
  readonly estimate: (change: CrushChange, call: CallOptions) => Promise<CrushEstimate>;
  /** Runs the planners again after this many milliseconds, even if nothing happens. The earliest request applies. */
  readonly later: (ms: number) => void;
  /** Whether something accepts connections at an address. By default, a connection is attempted. */
  readonly listens?: (place: { readonly host: string; readonly port: number }) => Promise<boolean>;
  /** Hands the lease over to another voter. */
  readonly handOver: () => void;
  /**
   * Publishes the sentences that explain a planner's current plan, for the cluster's status. The sentences are also
   * logged whenever they change.
   */
  readonly explain: (subject: string, reasons: readonly string[]) => void;
  readonly now: () => number;
}
