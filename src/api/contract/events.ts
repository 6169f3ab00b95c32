import { z } from "zod";
import { type Shape, text, time } from "./shape.ts";

const peer = z.string().max(64).describe("PeerId");
const handle = z
  .string()
  .max(253)
  .nullable()
  .describe("the member's name in Ceph (its handle); null if it is not known yet");
const subject = z.object({ peer, handle });
const lease = z.object({
  holder: peer,
  epoch: z
    .int()
    .describe("number of the leader's term, which is the etcd revision at which its lease was created"),
});
const number = z.object({ generation: z.int(), revision: z.int() });
const osd = z.object({ osd: z.int().min(0), host: z.string().max(253).nullable() });
const monitor = z.object({ name: z.string().max(253), quorum: z.array(z.string().max(253)).max(64) });
const disk = z.object({ ...subject.shape, path: z.string().max(512), osd: z.int().min(0).nullable() });
const service = z.object({ ...subject.shape, service: z.string().max(128) });
const nothing = z.object({});

/** Every type of event, its data, and in the description what happened. */
export const eventData = {
  "daemon.started": z
    .object({ version: z.string().max(64) })
    .describe("this daemon started; earlier events belong to previous runs"),
  "events.gap": z
    .object({
      from: z.int().min(0),
      to: z.int().min(0).describe("last missing sequence number"),
      reason: z.enum(["not-kept", "unknown-number", "crash", "origin"]),
    })
    .describe(
      "some events are missing from the stream. The reason is `not-kept` (the events are too old), `unknown-number` (this node never issued the requested sequence number), " +
        "`crash` (the events were lost when this daemon crashed) or `origin` (the node that reported the events no longer stores them). With `origin`, the sequence numbers refer to the reporting node's stream",
    ),
  "peer.seen": z
    .object({ peer, name: z.string().max(64), address: z.string().max(64), state: z.string().max(16) })
    .describe("a member discovered a node that is not in this cluster"),
  "peer.lost": z
    .object({ peer, name: z.string().max(64) })
    .describe("the node is no longer visible to any member, or it became a member"),
  "member.joined": subject.describe("the node was admitted to the cluster"),
  "member.removed": subject.describe("the member was removed from the cluster"),
  "member.alive": subject.describe("the member is reachable"),
  "member.suspect": subject.describe("the member stopped responding"),
  "member.failed": subject.describe(
    "the member has failed: neither this node nor other members can reach it",
  ),
  "member.left": subject.describe("the member announced that it is shutting down"),
  "claim.released": z
    .object({ reason: text })
    .describe("this node abandoned an unfinished attempt to join a cluster"),
  "lease.taken": lease.describe("a voter became the leader"),
  "lease.lost": lease.describe("the voter is no longer the leader"),
  "quorum.lost": nothing.describe("a majority of the voters is unreachable, so no decisions can be made"),
  "quorum.restored": nothing.describe("a majority of the voters is reachable again"),
  "decision.made": z
    .object({
      id: z.string().max(64),
      kind: z.string().max(64),
      state: z.enum(["open", "done", "abandoned"]),
      number,
      reason: text,
      agent: peer.nullable(),
      at: time.describe("when the record was written, according to the clock of the node that wrote it"),
    })
    .describe("a decision (a planned change to the cluster) was opened, renumbered or closed"),
  "voter.seated": subject.describe("the member became a voter"),
  "voter.lost": subject.describe("a voter lost its etcd data, so the cluster is adding it as a voter again"),
  "osd.added": osd.describe("the OSD is in Ceph's map"),
  "osd.removed": osd.describe("the OSD is no longer in Ceph's map"),
  "osd.up": osd.describe("the OSD is running"),
  "osd.down": osd.describe("the OSD does not respond to its peers"),
  "osd.in": osd.describe("Ceph places data on the OSD"),
  "osd.out": osd.describe("Ceph moves the OSD's data to other OSDs"),
  "mon.up": monitor.describe("the monitor is in the quorum"),
  "mon.down": monitor.describe("the monitor is not in the quorum"),
  "ceph.reachable": nothing.describe("Ceph's monitors answer this node"),
  "ceph.unreachable": nothing.describe("Ceph's monitors do not answer this node"),
  "health.changed": z
    .object({
      ceph: z.enum(["HEALTH_OK", "HEALTH_WARN", "HEALTH_ERR"]).nullable(),
      checks: z.array(z.string().max(128)).max(256).describe("codes of Ceph's checks"),
      conditions: z
        .array(z.string().max(128))
        .max(256)
        .describe("codes of the health conditions that MicroCeph Mesh reports"),
    })
    .describe("Ceph's health or the conditions of `GET /1.0/health` changed"),
  "service.started": service.describe("the node runs daemons of this kind"),
  "service.stopped": service.describe("the node's last daemon of this kind has stopped"),
  "service.wanted": z
    .object({ service: z.string().max(128) })
    .describe("an operator changed the configuration of this service"),
  "service.unwanted": z.object({ service: z.string().max(128) }),
  "disk.added": disk.describe("a disk appeared; `osd` is set if it belongs to an OSD"),
  "disk.removed": disk.describe("the disk disappeared"),
  "setting.changed": z.object({
    key: z.string().max(128),
    value: z.string().max(4096).nullable().describe("the new value; null if the setting was removed"),
  }),
  "admission.changed": z.object({
    mode: z.enum(["auto", "approve", "closed"]),
    until: z.string().nullable(),
  }),
  "approval.changed": z.object({
    peer,
    verdict: z
      .enum(["approve", "deny"])
      .nullable()
      .describe("null if the approval or denial has expired or was withdrawn"),
  }),
  "job.changed": z.object({
    id: z.string().max(64),
    kind: z.string().max(64),
    state: z.enum(["running", "success", "failure"]),
    step: text,
    progress: z.number().min(0).max(100),
  }),
} as const;

export type EventType = keyof typeof eventData;
export type EventData<T extends EventType> = Shape<(typeof eventData)[T]>;

export const eventTypes = Object.keys(eventData) as EventType[];

const head = {
  seq: z
    .int()
    .min(0)
    .describe("sequence number in this node's stream; increases across restarts and is never reused"),
  at: time.describe("when the event was observed, according to the clock of `node`"),
  node: z.string().max(64).describe("ID (PeerId) of the node that observed the event"),
};

/** One line of `GET /1.0/events`. Events are hints: re-read what they are about. */
export const meshEvent: z.ZodType = z.discriminatedUnion(
  "type",
  eventTypes.map((type) => z.object({ ...head, type: z.literal(type), data: eventData[type] })) as never,
);

/** An event by its type. */
export type MeshEvent = {
  readonly [T in EventType]: Shape<z.ZodObject<typeof head>> & {
    readonly type: T;
    readonly data: EventData<T>;
  };
}[EventType];

export const eventsQuery = z.strictObject({
  since: z.coerce
    .number()
    .int()
    .min(0)
    .optional()
    .describe("first send the stored events that follow this sequence number"),
  follow: z
    .enum(["true", "false"])
    .default("true")
    .describe(
      "if `false`, send only the stored events and then end the stream; without `since`, all stored events are sent",
    ),
});
