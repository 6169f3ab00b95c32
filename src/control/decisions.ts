import { z } from "zod";
import type { PlacedMonitor } from "../ceph/plan/moves.ts";
import { ipAddress, isEndpoint } from "../ids/address.ts";
import { fsid, handle, osdId, type PeerId, peerId } from "../ids/ids.ts";
import type { Json } from "../ids/json.ts";
import { fieldsOf } from "../ids/json.ts";
import type { Entry } from "../state/journal/types.ts";

/** Bodies of the decisions about Ceph and its voters: the journal's wire format, so fields are only ever added. */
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
  /** Give it another vote: the etcd member with this id (decimal text) has lost its data and is taken out first. */
  replaces: z
    .string()
    .regex(/^\d{1,20}$/)
    .optional(),
});
/** Take a voter out of etcd. */
export const voterOutBody = z.object({ peer: brandedPeer, handle: brandedHandle });
export const bootstrapBody = z.object({
  fsid: brandedFsid,
  handle: brandedHandle,
  address: ipAddress,
  publicNetwork: z.string().max(1024),
  clusterNetwork: z.string().max(1024).nullable(),
  /** Monitors, and so all daemons, speak the second messenger protocol alone. */
  v2Only: z.boolean().optional(),
  /** The cluster starts with encrypted traffic, and with its manager modules on the public network only. */
  secureDefaults: z.boolean().optional(),
});
export const monitorBody = z.object({
  handle: brandedHandle,
  address: ipAddress,
  /** Epoch of the monitor map that the plan was made from. */
  monmapEpoch: z.int().min(1),
});
/** Give `client.admin` and `mon.` other keys, because of a member that is gone. */
export const rekeyBody = z.object({ peer: brandedPeer, handle: brandedHandle });
/** Take a monitor out of the monitor map that the plan was made from. */
export const monitorOutBody = voterOutBody.extend({
  monmapEpoch: monitorBody.shape.monmapEpoch,
  /** The map has two monitors and no quorum, so the decision's agent, which runs the other one, rewrites the map. */
  withoutQuorum: z.object({ declaredDead: z.boolean() }).optional(),
});
/** All monitors at once at the addresses that their hosts have now: the whole new map. */
export const renumberBody = z.object({
  publicNetwork: z.string().max(1024),
  clusterNetwork: z.string().max(1024).nullable(),
  monitors: z
    .array(
      z.object({
        name: brandedHandle,
        /** Whose agent injects the map; null for one that is away. */
        peer: brandedPeer.nullable(),
        addresses: z.array(monitorAddress).max(8),
      }),
    )
    .min(1)
    .max(50),
  /** Of those that are left alone: the others are lost, and were a majority. */
  bereft: z.boolean().optional(),
  /** The operator's request that it follows from. Such a move also happens while the monitors have a quorum. */
  wish: z.string().max(64).optional(),
});
export type RenumberBody = z.infer<typeof renumberBody>;
/** All monitors are lost: one is made of what the OSDs have. `monitors` is that one alone. */
export const rebuildBody = renumberBody.extend({
  /** Where the new monitor is made, and runs. */
  builder: brandedPeer,
  handle: brandedHandle,
  /** Whose OSDs are asked, one host after the other. */
  hosts: z.array(z.object({ peer: brandedPeer, handle: brandedHandle })).max(1000),
  /** The request that it follows from. */
  wish: z.string().max(64),
});
export type RebuildBody = z.infer<typeof rebuildBody>;
/** An adopted Ceph is the cluster's own from now on, with these monitors. */
export const takeOverBody = z.object({
  monitors: z.array(renumberBody.shape.monitors.element.omit({ peer: true })).max(50),
});
/** The networks that Ceph's daemons are told from now on. */
export const networksBody = renumberBody.pick({ publicNetwork: true, clusterNetwork: true }).extend({
  /** The request that it follows from. */
  wish: z.string().max(64),
});
/**
 * Deploys, reconfigures or removes a daemon on a host. The further fields belong to the daemon's kind, which validates
 * them, so a member can read the decisions about a kind that its version does not have.
 */
export const daemonBody = z.looseObject({
  type: z.string().regex(/^[a-z][a-z0-9-]{0,31}$/),
  handle: brandedHandle,
});
export type DaemonBody = z.infer<typeof daemonBody>;
/** One OSD, known by its uuid too: a number may be given to another one later. */
const oneOsd = {
  osd: z
    .int()
    .min(0)
    .transform((id) => osdId(id)),
  uuid: z.uuid(),
};
/** Let its data move to the others; the weight is what it had. */
export const osdDrainBody = z.object({
  ...oneOsd,
  weight: z.number().min(0),
  /** In a refill: the removal is still requested, and the weight is restored only until the data fits elsewhere. */
  paused: z.boolean().optional(),
});
/** Stop it on its host, where that is alive, and take it out of Ceph for good. */
export const osdPurgeBody = z.object({
  ...oneOsd,
  host: z.string().max(253).nullable(),
  /** Its number and its weight stay for the one that replaces it. */
  keepId: z.boolean().optional(),
});
export const failureDomainBody = z.object({
  from: z.enum(["osd", "host", "rack"]),
  to: z.enum(["osd", "host", "rack"]),
  /** Who follows; absent, as earlier versions decided it: all of ours. */
  pools: z.array(z.string().max(200)).max(10_000).optional(),
});
const bucketName = z.string().regex(/^[A-Za-z0-9_.-]{1,128}$/);
export const topologyBody = z.discriminatedUnion("op", [
  /** Put hosts below racks, or directly below the root; a rack is made when it is missing. */
  z.object({
    op: z.literal("place"),
    places: z.array(z.object({ bucket: bucketName, rack: bucketName.nullable() })).max(10_000),
  }),
  /** Take an empty bucket away. */
  z.object({ op: z.literal("remove"), bucket: bucketName }),
]);
export const poolProfileBody = z.object({
  size: z.int().min(1).max(10),
  minSize: z.int().min(1).max(10),
  /** Copies that pools of Ceph's own keep at most from now on, because other OSDs go. */
  most: z.int().min(1).max(10).optional(),
  /** The default is a user's and stays: only these pools are raised to it. */
  only: z.array(z.string()).optional(),
});

/** A step into or out of the layout for two storage hosts. */
export const poolLayoutBody = z.object({
  layout: z.enum(["two-hosts", "three-replicas"]),
  /** True if the defaults for new pools change. */
  defaults: z.boolean(),
  /** The existing pools that are converted. */
  pools: z.array(z.string().max(200)).max(10_000),
  /** True if the cluster had no pools except Ceph's own. */
  unused: z.boolean(),
});

/** How often CRUSH looks for a place of a copy. */
export const chooseTriesBody = z.object({ tries: z.int().min(1).max(100_000) });

/** Kinds of decisions that this room plans and carries out. */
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
  topology: "ceph.topology",
  chooseTries: "ceph.choose-tries",
  osdDrain: "ceph.osd-drain",
  osdRefill: "ceph.osd-refill",
  osdPurge: "ceph.osd-purge",
} as const;

/** Lanes of the quorum: what concerns all of it takes in both the votes and the monitors. */
export const lanes = {
  seats: "seats",
  votes: "seats/votes",
  monitors: "seats/monitors",
  rebuild: "rebuild",
} as const;

/** The lane of an entry: entries of one lane follow each other. */
export function laneOf(entry: Pick<Entry, "kind" | "body">): string {
  switch (entry.kind) {
    // One change of the voters at a time, and one of the monitors: etcd and Ceph each count for themselves.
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
        : lanes.seats;
    case kinds.rekey:
    case kinds.networks:
      return lanes.seats;
    // Not behind the changes that wait for the monitors: those wait for this.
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
    case kinds.topology:
    case kinds.chooseTries:
      return "crush";
    default:
      return `${entry.kind} ${subjectOf(entry.body)}`;
  }
}

/**
 * As `laneOf`, while these members are away. A monitor that was ordered of a host that went away may still join when
 * that comes back, so its decision stays open; but the other hosts get theirs meanwhile.
 */
export function laneWithout(isAway: (peer: PeerId) => boolean): (entry: Entry) => string {
  return (entry) =>
    entry.kind === kinds.monitor && entry.agent !== null && isAway(entry.agent)
      ? `${entry.kind} of ${entry.agent}`
      : laneOf(entry);
}

function subjectOf(body: Json): string {
  const subject = fieldsOf(body).peer;
  return typeof subject === "string" ? subject : JSON.stringify(body);
}

/** What any Ceph daemon or client of a node needs to reach the cluster; handed over with orders, never journaled. */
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

/** Names and addresses alone, as an access has them. */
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
/** Further fields are the secrets of the daemon's kind. */
export const daemonPayload = z.looseObject({
  access: cephAccess,
  /** Empty for a daemon that does not connect to Ceph. */
  key: z.string().max(200),
});
export const voterPayload = z.object({
  /** All etcd members with the new one, by handle. */
  members: z.array(z.object({ handle: brandedHandle, peer: brandedPeer })).max(20),
});
