import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import type { QuorumMember } from "../../ceph/plan/quorum.ts";
import type { Handle, PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import type { OsdRemoval } from "../../state/document/cluster-document.ts";
import type { Entry } from "../../state/journal/types.ts";
import type { CrushChange, CrushEstimate } from "../crush/crush-estimate.ts";
import type { KindRegistry } from "../services/registry.ts";

/** A member as the planners see it. */
export interface PlannedMember extends QuorumMember {
  /** Its address in the public network. */
  readonly address: string | null;
  /** All addresses that it says are its own. */
  readonly addresses: readonly string[];
  /** It has been away for longer than managers and metadata servers are waited for. */
  readonly servicesLost: boolean;
}

/** Networks (CIDR, comma list). */
export interface Networks {
  readonly publicNetwork: string | null;
  readonly clusterNetwork: string | null;
  /** The subnets of this node to which Ceph may move without a request. */
  readonly own: readonly string[];
}

export interface PlannerDeps {
  readonly self: PeerId;
  readonly members: () => readonly PlannedMember[];
  /** It does not answer, and not because its host is maintained. */
  readonly isAway: (peer: PeerId) => boolean;
  /** Members that an operator has declared lost for good. */
  readonly lostForGood: () => ReadonlySet<PeerId>;
  readonly networks: () => Networks;
  readonly addressIn: (addresses: readonly string[], network: string) => string | null;
  /** Which of these monitors have been out of quorum for longer than the grace time. */
  readonly monitorsLost: (monitors: readonly Handle[]) => readonly Handle[];
  /** Whether a quorum of monitors answered this node's last status request. */
  readonly hasMonitorQuorum: () => boolean;
  /** The names in the monitor map that this node saw last. */
  readonly mappedMonitors?: () => readonly string[] | undefined;
  /** Voters of etcd by a linearizable read. */
  readonly voters: () => Promise<readonly PeerId[]>;
  readonly entries: () => readonly Entry[];
  /** Null before Ceph is bootstrapped. */
  readonly ceph: () => CephCommands | null;
  /** Grows with every change in Ceph's maps that this node hears of. */
  readonly cephChanges: () => number;
  /** A setting in the cluster's document. */
  readonly setting: (name: string) => string | undefined;
  /** OSDs that are to go, by uuid. */
  readonly removals: () => Readonly<Record<string, OsdRemoval>>;
  /** Services that are wanted, by name, as the document has them. */
  readonly services: () => Readonly<Record<string, Json>>;
  readonly kinds: KindRegistry;
  /** Members and former members by the name of their host bucket, with their zones. */
  readonly zones: () => {
    readonly members: ReadonlyMap<string, string | null>;
    readonly former: ReadonlySet<string>;
  };
  /** What a change of the CRUSH map would move, and what speaks against it. */
  readonly estimate: (change: CrushChange, call: CallOptions) => Promise<CrushEstimate>;
  /** Plan again after so many milliseconds, also when nothing happens until then; the last asking counts. */
  readonly later: (ms: number) => void;
  /** Whether something takes connections there; default by trying. */
  readonly listens?: (place: { readonly host: string; readonly port: number }) => Promise<boolean>;
  /** Let another voter hold the lease. */
  readonly handOver: () => void;
  /** Told once a reason changes, for status and the log. */
  readonly explain: (subject: string, reasons: readonly string[]) => void;
  readonly now: () => number;
}
