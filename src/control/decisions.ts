import { z } from "zod";
import type { PlacedMonitor } from "#ceph/plan/moves.ts";
import { ipAddress, isEndpoint } from "#ids/address.ts";
import { fsid, handle, osdId, type PeerId, peerId } from "#ids/ids.ts";
import { fieldsOf, type Json } from "#ids/json.ts";
import type { Entry } from "#state/journal/types.ts";

/**
 * The bodies of the decisions about Ceph and the voters. They are stored in the journal, so fields can only be added.
 */
const brandedFsid = z.string().transform((value) => fsid(value));
const brandedHandle = z.string().transform((value) => handle(value));
const brandedPeer = z.string().transform((value) => peerId(value));
const monitorAddress = z.object({
  type: z.enum(["v1", "v2", "any"]),
  address: z.string().refine(isEndpoint),
});

export const voterBody = z.object({
  peer: brandedPeer,
  handle: brandedHandle,
  /** The ID, in decimal, of the node's previous etcd member. That member has lost its data and is removed first. */
  replaces: z
    .string()
    .regex(/^\d{1,20}$/)
    .optional(),
});
/** Removes a voter from etcd. */
export const voterOutBody = z.object({ peer: brandedPeer, handle: brandedHandle });
export const bootstrapBody = z.object({
  fsid: brandedFsid,
  handle: brandedHandle,
  address: ipAddress,
  publicNetwork: z.string().max(1024),
  clusterNetwork: z.string().max(1024).nullable(),
  /** If true, the monitors, and therefore all daemons, use only the msgr2 protocol. */
  v2Only: z.boolean().optional(),
  /** If true, the operator chose keys of the older type (`aes`) for the whole cluster. */
  olderCipher: z.boolean().optional(),
  /**
   * If true, Ceph is bootstrapped with encrypted network traffic, and its manager modules listen only on the public
   * network.
   */
  secureDefaults: z.boolean().optional(),
});
export const monitorBody = z.object({
  handle: brandedHandle,
  address: ipAddress,
  /** The epoch of the monitor map on which the plan was based. */
  monmapEpoch: z.int().min(1),
});
/** Replaces the keys of `client.admin` and `mon.`, because a member that knew them has left. */
export const rekeyBody = z.object({ peer: brandedPeer, handle: brandedHandle });
/** Removes a monitor from the monitor map on which the plan was based. */
export const monitorOutBody = voterOutBody.extend({
  monmapEpoch: monitorBody.shape.monmapEpoch,
  /**
   * Set if the map has two monitors and no quorum. The decision's agent, which runs the surviving monitor, then
   * rewrites the map in that monitor's store.
   */
  withoutQuorum: z.object({ declaredDead: z.boolean() }).optional(),
});
/** Moves all monitors at once to the current addresses of their hosts. `monitors` is the complete new map. */
export const renumberBody = z.object({
  publicNetwork: z.string().max(1024),
  clusterNetwork: z.string().max(1024).nullable(),
  monitors: z
    .array(
      z.object({
        name: brandedHandle,
        /** The member whose agent injects the map; null if that member is offline. */
        peer: brandedPeer.nullable(),
        addresses: z.array(monitorAddress).max(8),
      }),
    )
    .min(1)
    .max(50),
  /** True if a majority of monitors is lost and the new map lists only the survivors. */
  bereft: z.boolean().optional(),
  /**
   * The ID of the operator's request that caused the move. Unlike an automatic move, a requested move is carried out
   * even if the monitors have a quorum.
   */
  wish: z.string().max(64).optional(),
});
export type RenumberBody = z.infer<typeof renumberBody>;
/** Rebuilds one monitor from the OSDs after all monitors were lost. `monitors` lists only that monitor. */
export const rebuildBody = renumberBody.extend({
  /** The member that builds and runs the new monitor. */
  builder: brandedPeer,
  handle: brandedHandle,
  /** The hosts from whose OSDs the maps are collected, one host after another. */
  hosts: z.array(z.object({ peer: brandedPeer, handle: brandedHandle })).max(1000),
  /** The ID of the operator's request that caused the rebuild. */
  wish: z.string().max(64),
});
export type RebuildBody = z.infer<typeof rebuildBody>;
/** Makes this cluster fully manage an adopted Ceph. `monitors` lists the monitors that the adopted Ceph has. */
export const takeOverBody = z.object({
  monitors: z.array(renumberBody.shape.monitors.element.omit({ peer: true })).max(50),
});
/** The networks that Ceph's daemons are configured with from now on. */
export const networksBody = renumberBody.pick({ publicNetwork: true, clusterNetwork: true }).extend({
  /** The ID of the operator's request that caused the change. */
  wish: z.string().max(64),
});
/**
 * Deploys, reconfigures or removes a daemon on a host. Any additional fields are validated by the daemon's kind, so a
 * member can read decisions about a kind that its version does not have.
 */
export const daemonBody = z.looseObject({
  type: z.string().regex(/^[a-z][a-z0-9-]{0,31}$/),
  handle: brandedHandle,
});
export type DaemonBody = z.infer<typeof daemonBody>;
/** Identifies an OSD by its uuid too, because its number may be reused later. */
const oneOsd = {
  osd: z
    .int()
    .min(0)
    .transform((id) => osdId(id)),
  uuid: z.uuid(),
};
/** Moves an OSD's data to the other OSDs. `weight` is the OSD's weight before the drain. */
export const osdDrainBody = z.object({
  ...oneOsd,
  weight: z.number().min(0),
  /**
   * Used only in a `ceph.osd-refill` decision, which gives a draining OSD its CRUSH weight back. True if the operator
   * still wants the OSD removed, and the drain is only paused until the OSD's data fits on the other OSDs.
   */
  paused: z.boolean().optional(),
});
/** Stops an OSD if its host is online, and removes it from Ceph permanently. */
export const osdPurgeBody = z.object({
  ...oneOsd,
  host: z.string().max(253).nullable(),
  /** If true, the OSD's number and weight are kept for its replacement. */
  keepId: z.boolean().optional(),
});
export const failureDomainBody = z.object({
  from: z.enum(["osd", "host", "rack"]),
  to: z.enum(["osd", "host", "rack"]),
  /** The pools that change. Earlier versions omit the field, which means all pools with a managed rule. */
  pools: z.array(z.string().max(200)).max(10_000).optional(),
  /**
   * The old and the new failure domain of the pools in `pools`. Set if only those pools change, while the default rule
   * for new pools stays the same. The top-level `from` and `to` are then equal: both name the default failure domain.
   */
  poolStep: z
    .object({ from: z.enum(["osd", "host", "rack"]), to: z.enum(["osd", "host", "rack"]) })
    .optional(),
});
const bucketName = z.string().regex(/^[A-Za-z0-9_.-]{1,128}$/);
export const topologyBody = z.discriminatedUnion("op", [
  /** Moves hosts into racks, or directly below the root. A missing rack is created. */
  z.object({
    op: z.literal("place"),
    places: z.array(z.object({ bucket: bucketName, rack: bucketName.nullable() })).max(10_000),
  }),
  /** Removes an empty bucket. */
  z.object({ op: z.literal("remove"), bucket: bucketName }),
]);
export const poolProfileBody = z.object({
  size: z.int().min(1).max(10),
  minSize: z.int().min(1).max(10),
  /** Set if OSDs are being removed: the upper limit for the `size` of Ceph's internal pools, such as `.mgr`. */
  most: z.int().min(1).max(10).optional(),
  /**
   * Set if the operator has configured the default `size` for new pools. The decision then leaves that default
   * unchanged, and only raises the `size` of the pools in this list to the default.
   */
  only: z.array(z.string()).optional(),
  /** Set from format 7 on: the default is recorded as the cluster's own choice, so that new pools follow the hardware. */
  isRecorded: z.boolean().optional(),
});

/** Switches to or from the layout for two storage hosts. */
export const poolLayoutBody = z.object({
  layout: z.enum(["two-hosts", "three-replicas"]),
  /** True if the defaults for new pools change. */
  defaults: z.boolean(),
  /** The existing pools that are converted. */
  pools: z.array(z.string().max(200)).max(10_000),
  /** True if the cluster had no pools except Ceph's own. */
  unused: z.boolean(),
});

/** The number of attempts that CRUSH makes to place a replica. */
export const chooseTriesBody = z.object({ tries: z.int().min(1).max(100_000) });

/** The kinds of the decisions about Ceph and the voters. */
export const kinds = {
  voter: "quorum.voter",
  voterOut: "quorum.voter-out",
  bootstrap: "ceph.bootstrap",
  takeOver: "ceph.take-over",
  monitor: "ceph.mon",
  monitorOut: "ceph.mon-out",
  renumber: "ceph.renumber",
  rebuild: "ceph.mon-rebuild",
  rekey: "ceph.rekey",
  networks: "ceph.networks",
  daemon: "ceph.daemon",
  daemonOut: "ceph.daemon-out",
  failureDomain: "ceph.failure-domain",
  poolProfile: "ceph.pool-profile",
  poolLayout: "ceph.pool-layout",
  poolCopies: "ceph.pool-copies",
  topology: "ceph.topology",
  chooseTries: "ceph.choose-tries",
  osdDrain: "ceph.osd-drain",
  osdRefill: "ceph.osd-refill",
  osdPurge: "ceph.osd-purge",
  /** Lets one host install a package or reboot. */
  turn: "cluster.turn",
} as const;

/** The lanes for changes of voters and monitors. The lane `quorum` includes both `votes` and `monitors`. */
export const lanes = {
  quorum: "seats",
  votes: "seats/votes",
  monitors: "seats/monitors",
  keys: "seats/keys",
  rebuild: "rebuild",
} as const;

/** The lane of an entry. Entries in the same lane run one after another. */
export function laneOf(entry: Pick<Entry, "kind" | "body">): string {
  switch (entry.kind) {
    // Voters and monitors each change one at a time, but in separate lanes: etcd and Ceph have separate quorums.
    case kinds.voter:
    case kinds.voterOut:
      return lanes.votes;
    case kinds.bootstrap:
    case kinds.takeOver:
    case kinds.monitor:
      return lanes.monitors;
    case kinds.monitorOut:
      return fieldsOf(entry.body).withoutQuorum === undefined ? lanes.monitors : lanes.rebuild;
    case kinds.renumber:
      return renumberBody.pick({ bereft: true }).safeParse(entry.body).data?.bereft
        ? lanes.rebuild
        : lanes.monitors;
    case kinds.rekey:
    case kinds.networks:
      return lanes.quorum;
    // A rebuild of the monitors needs its own lane. Other open decisions cannot finish until the monitors are back, so
    // a rebuild that queued behind one of them would never start.
    case kinds.rebuild:
      return lanes.rebuild;
    case kinds.daemon:
    case kinds.daemonOut: {
      const { type, handle: name } = daemonBody.parse(entry.body);
      return `${type}.${name}`;
    }
    case kinds.osdDrain:
    case kinds.osdRefill:
    case kinds.osdPurge:
      return `osd ${osdPurgeBody.pick({ uuid: true }).safeParse(entry.body).data?.uuid}`;
    case kinds.failureDomain:
    case kinds.poolProfile:
    case kinds.poolLayout:
    case kinds.poolCopies:
    case kinds.topology:
    case kinds.chooseTries:
      return "crush";
    // A turn stays open while its host is offline. Its lane must therefore not block the removal of that host.
    case kinds.turn:
      return "turn";
    default:
      return `${entry.kind} ${subjectOf(entry.body)}`;
  }
}

/**
 * Like `laneOf`, but takes offline members into account. A decision that adds a monitor stays open if the monitor's
 * host goes offline, because the monitor may still join when the host returns. Such a decision gets a lane of its own,
 * so that other hosts can get their monitors meanwhile.
 *
 * A replacement of the keys cannot be withdrawn, and waits while the monitors must move (`mustMonitorsMove`). It then
 * leaves the monitors' lane free for that move.
 */
export function laneWithout(
  isUnreachable: (peer: PeerId) => boolean,
  mustMonitorsMove: () => boolean = () => false,
): (entry: Entry) => string {
  return (entry) => {
    if (entry.kind === kinds.rekey && mustMonitorsMove()) return lanes.keys;
    return entry.kind === kinds.monitor && entry.agent !== null && isUnreachable(entry.agent)
      ? `${entry.kind} of ${entry.agent}`
      : laneOf(entry);
  };
}

function subjectOf(body: Json): string {
  const subject = fieldsOf(body).peer;
  return typeof subject === "string" ? subject : JSON.stringify(body);
}

/**
 * What the Ceph daemons and clients of a node need to reach the cluster. It is sent with tasks, and never enters the
 * journal.
 */
export const cephAccess = z.object({
  fsid: brandedFsid,
  adminKey: z.string().min(1).max(200),
  publicNetwork: z.string().max(1024),
  clusterNetwork: z.string().max(1024).nullable(),
  monitors: z
    .array(
      z.object({
        name: z.string().max(64),
        addresses: z.array(monitorAddress).max(8),
      }),
    )
    .max(50),
});
export type CephAccess = z.infer<typeof cephAccess>;

/** Reduces monitors to their names and addresses, as `CephAccess` stores them. */
export function plainMonitors(monitors: readonly PlacedMonitor[]): CephAccess["monitors"] {
  return monitors.map(({ name, addresses }) => ({ name, addresses: [...addresses] }));
}

export const renumberPayload = z.object({ access: cephAccess });
export const rebuildPayload = z.object({ access: cephAccess, monKey: z.string().min(1).max(200) });
export const rekeyPayload = z.object({ access: cephAccess, monKey: z.string().min(1).max(200) });
export const bootstrapPayload = z.object({ adminKey: z.string(), monKey: z.string() });
export const monitorPayload = z.object({
  access: cephAccess,
  monKey: z.string().max(200),
});
/** The payload of a task that deploys a daemon. Any additional fields are secrets that this kind of daemon needs. */
export const daemonPayload = z.looseObject({
  access: cephAccess,
  /** Empty for a daemon that does not connect to Ceph. */
  key: z.string().max(200),
});
export const voterPayload = z.object({
  /** All etcd members, including the new one. */
  members: z.array(z.object({ handle: brandedHandle, peer: brandedPeer })).max(20),
});
