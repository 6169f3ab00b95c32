import type { CephHealth } from "#api/contract/health.ts";
import type { MeshStatus } from "#api/contract/mesh-status.ts";
import type { Overfill } from "#ceph/placement/overfill.ts";
import type { PlacementSnapshot } from "#ceph/placement/snapshot.ts";
import type { ServiceFacts } from "#features/cluster/services/redundancy.ts";
import type { SystemDiskFault } from "#features/cluster/services/system-disk/fault-report.ts";
import type { Survey } from "#features/lifecycle/recovery/lost-data/survey.ts";
import type { RecordedLoss } from "#features/storage/snapshots/lost-data.ts";
import type { Condition, MemberRef } from "#health/condition.ts";
import type { WithLogLines } from "#health/log-quote.ts";
import type { OsdFault } from "#health/osd-faults.ts";
import type { OsdDevice } from "#state/document/cluster-document.ts";

/** An OSD, as its host and Ceph last reported it. */
export interface DiskFacts extends WithLogLines {
  readonly osd: number;
  /** Name of its member, or of its CRUSH host if that host is not a member. */
  readonly node: string;
  /** The ID of its member; null if its host is not a member. */
  readonly member: string | null;
  readonly path: string | null;
  /** The state of its supervisor; null if its host does not report one. */
  readonly process: string | null;
  /** Why it does not run, or what is wrong with it although it runs. */
  readonly reason: string | null;
  readonly fault: OsdFault | null;
  /** Null if Ceph does not answer or does not know the OSD. */
  readonly map: { readonly up: boolean; readonly in: boolean } | null;
  /** When this node first saw it down, in milliseconds since the epoch. */
  readonly downSince: number | null;
  /** An operator has asked to remove or replace it. */
  readonly leaving: boolean;
  /** A job of an online member holds the permit to restart it. */
  readonly isRestarting?: boolean;
  readonly devices: readonly OsdDevice[];
  /** The placement groups in which a scrub found that this OSD's copy is damaged. */
  readonly damagedGroups: readonly string[];
}

/** A daemon that has exited and is not running steadily again. */
export interface DaemonExit extends WithLogLines {
  readonly member: MemberRef;
  /** `mon`, `osd`, or the kind of a placed service. */
  readonly kind: string;
  readonly osd?: number | undefined;
  /** Null if `logLines` has the error. */
  readonly error: string | null;
}

/** How far the start after a planned shutdown has come. */
export interface StartFacts {
  /** How long this member has taken part in the start. */
  readonly runningMs: number;
  /** The time since a member, the monitors or an OSD last came back; null if the cluster is not starting. */
  readonly idleMs: number | null;
  /** The part of `idleMs` for which Ceph has not answered. */
  readonly silentMs: number;
  /** True if the shutdown has set `noout`, and Ceph's status may still show that flag. */
  readonly ownsNoout: boolean;
}

/** Everything from which incidents are derived. It is plain data, and all of it is in the member's memory. */
export interface IncidentFacts {
  /** Milliseconds since the epoch. */
  readonly now: number;
  readonly mesh: MeshStatus;
  readonly conditions: readonly Condition[];
  /** The handles of the members whose monitors are not in quorum. */
  readonly missingMonitors: readonly string[];
  /** Null if Ceph has never answered this node. */
  readonly health: CephHealth | null;
  /** The lines of `ceph health detail` by the code of the check. A check is absent until its lines have been read. */
  readonly details: Readonly<Record<string, readonly string[]>>;
  /** Names of the monitors in quorum. */
  readonly quorum: readonly string[];
  /** The states that placement groups have now, such as `active+clean`. */
  readonly groupStates: readonly string[];
  /** Null while no manager has reported where the data is. */
  readonly snapshot: PlacementSnapshot | null;
  /** Whether Ceph could restore all copies without the OSDs that are down; null if that is not known yet. */
  readonly canHeal: boolean | null;
  /** The down OSDs whose data does not fit elsewhere. The leader holds an OSD that can wait, unless it is marked out. */
  readonly rebuilds?: readonly Overfill[];
  /** The OSDs whose `noout` flag the leader has set, while Ceph's status may still show that flag. */
  readonly heldOsds?: readonly number[];
  /** When Ceph last restored a missing copy, in milliseconds since the epoch; null while no copy is missing. */
  readonly recoveryProgressAt: number | null;
  /** For how long Ceph has been seen to report PG_AVAILABILITY without a break; 0 if it does not report that check. */
  readonly unavailableMs: number;
  /** The last part of `unavailableMs`, in which no OSD has been down. */
  readonly unservedMs?: number;
  readonly disks: readonly DiskFacts[];
  /** The lines of RECENT_CRASH about OSDs whose disks have since been replaced or removed. */
  readonly formerCrashes: readonly string[];
  /** When each maintenance that an operator has to end began, by the member's handle; NaN if that is unknown. */
  readonly maintainedSince: ReadonlyMap<string, number>;
  /** The handles of the members whose microcephd is expected to restart, because an update installs its package. */
  readonly installing?: readonly string[];
  /** The handles of the hosts on which a maintenance has set `noout`, while Ceph's status may still show that flag. */
  readonly nooutHosts: readonly string[];
  /** Empty disks that could replace a failed one. */
  readonly spares: readonly { readonly node: string; readonly path: string; readonly bytes: number }[];
  readonly exits: readonly DaemonExit[];
  /** What the hosts of silent members report about their system disks, by the member's ID. */
  readonly systemDiskFaults: ReadonlyMap<string, SystemDiskFault>;
  /** The same for voters that have stayed online although their system disks have failed. */
  readonly voterDiskFaults: ReadonlyMap<string, SystemDiskFault>;
  readonly services: readonly ServiceFacts[];
  /** Seconds until Ceph marks a down OSD out (null if unknown), and until a service of a lost member is moved. */
  readonly delays: { readonly markOut: number | null; readonly moveService: number };
  readonly start: StartFacts;
  /** Each share with the name of its file system. */
  readonly shares: readonly { readonly name: string; readonly fs: string }[];
  /** Whether the list of shares reports a problem of a gateway or of its address. It is asked only during an incident. */
  readonly hasGatewayProblem?: () => boolean;
  readonly unfound?: Survey | undefined;
  readonly losses?: readonly RecordedLoss[];
  /** The name of the target with the newest backup. It is needed only while there are losses. */
  readonly backupTarget?: string | undefined;
  /** The name of the snap, which is a prefix of Ceph's programs there. */
  readonly snap?: string | undefined;
}
