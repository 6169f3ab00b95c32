import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { logLines, plainAdvice, type Shape, text } from "#api/contract/shape.ts";
import { osdParams } from "#features/storage/disks/contract.ts";

const dataState = z.enum(["safe", "reduced", "blocked", "damaged", "unknown"]);
const dataEffect = z.object({
  state: dataState.describe(
    "`safe` (all copies exist), `reduced` (the data is available, but has fewer copies), `blocked` (some reads or writes wait) or `damaged` (some copies are wrong or missing)",
  ),
  ofCopies: dataState
    .optional()
    .describe("the state of the copies if only a full disk blocks writes; omitted otherwise"),
  text,
});

const action = z.object({
  text: text.describe("what the user should do, in whole sentences"),
  command: text.nullable().describe("the shell command for this action; words in capitals are placeholders"),
});

/** One root cause, with everything that follows from it. The texts may change while it lasts, but the ID does not. */
export const incident = z.object({
  id: z
    .string()
    .describe(
      "the incident's ID, such as osd:3; it is the same on every member, and does not change while the cause lasts",
    ),
  code: z.string().describe("the kind of cause, such as DISK_FAILED; it can change as more becomes known"),
  severity: z.enum(["error", "warning", "info"]),
  title: text.describe("the cause, with names, in one short sentence"),
  summary: text
    .optional()
    .describe("whether the cluster's data is safe and its shares work; the same in all current incidents"),
  evidence: z.array(text).describe("what was observed"),
  logLines,
  data: dataEffect.nullable().describe("the state of the stored data; null if the cause cannot affect it"),
  services: z.array(text).describe("the effect on each affected service"),
  automatic: text.nullable().describe("what the cluster will do by itself, and when"),
  action,
  nodes: z.array(z.string()).describe("names of the members that have the fault"),
  members: z.array(z.string()).optional().describe("IDs (PeerIds) of the members that have the fault"),
  planned: z.boolean().describe("true if an operator asked for this state, as in maintenance"),
  local: z.boolean().describe("true if no member except the reporting member can observe the incident"),
  names_files: z.literal(true).optional().describe("set if the evidence or the action may name users' files"),
  symptoms: z
    .array(z.string())
    .describe("codes of the health checks and conditions that this incident explains"),
  absorbs: z
    .array(z.string())
    .describe(
      "IDs of other incidents that this incident includes, and that are therefore not listed separately",
    ),
  plain: z
    .object({
      title: text,
      data: text.nullable(),
      effects: z.array(text).describe("the effect on services, and what the cluster will do by itself"),
      advice: plainAdvice,
      fallback: plainAdvice.optional().describe("what to do if the advice does not help"),
    })
    .describe("the incident in the words of the web page, which avoids Ceph's terms"),
});
export type Incident = Shape<typeof incident>;

export const incidentList = z
  .array(incident)
  .describe("one incident for each root cause, the most severe first");

const locatedDisk = z.object({
  osd: z.int(),
  node: z.string(),
  on: z.boolean(),
  disks: z.array(z.object({ name: z.string(), model: z.string(), serial: z.string() })),
});
export type LocatedDisk = Shape<typeof locatedDisk>;

const hasSmart = z
  .boolean()
  .describe("false if there is no recent SMART data, so the disk's health is unknown");

const diskHealth = z.object({
  osd: z.int(),
  node: z.string(),
  path: z
    .string()
    .nullable()
    .describe("path of the OSD's disk; null if no member reports a disk for the OSD"),
  up: z.boolean().nullable().describe("whether the OSD serves data; null if that is unknown"),
  leaving: z.boolean().describe("true if the OSD is being removed or replaced"),
  reason: text.nullable().describe("why the OSD is not running or not healthy"),
  logLines,
  devices: z.array(
    z.object({
      role: z.enum(["data", "db", "wal"]),
      name: z.string().describe("the kernel's name of the disk, or the path of a file"),
      model: z.string(),
      serial: z.string(),
      bytes: z.number(),
      signs: z.array(text).describe("signs of failure, from SMART and from the OSD's log"),
      has_smart: hasSmart.optional(),
    }),
  ),
});
export type DiskHealth = Shape<typeof diskHealth>;

const otherDiskHealth = z.object({
  node: z.string(),
  member: z.string().describe("the ID (PeerId) of the node"),
  name: z.string().describe("the kernel's name of the disk"),
  model: z.string(),
  serial: z.string(),
  bytes: z.number(),
  signs: z.array(text).describe("signs of failure, from SMART"),
  has_smart: hasSmart,
  acceptable: z.boolean().optional().describe("true if the owner can accept all of the signs"),
});
export type OtherDiskHealth = Shape<typeof otherDiskHealth>;

export const incidentEndpoints = {
  incidents: {
    summary: "What is wrong, whether data is safe, and what to do; one entry for each root cause",
    reply: incidentList,
  },
  diskHealth: {
    summary: "All OSDs with the models, serial numbers and signs of failure of their disks",
    reply: z.array(diskHealth),
  },
  otherDiskHealth: {
    summary: "The health of the members' disks that hold no OSD, such as system disks and backup disks",
    reply: z.array(otherDiskHealth),
  },
  repairCopies: {
    summary: "Start a repair of the placement groups in which a scrub has found damaged copies",
    body: z.strictObject({}),
    reply: z.object({ groups: z.array(z.string()) }),
  },
  acceptDisk: {
    summary:
      "Accept the present SMART values of a disk of this node, so that only a change counts as a sign of failure",
    body: z.strictObject({ serial: z.string().min(1).max(128) }),
    reply: z.object({ accepted: z.array(text) }),
  },
  locateDisk: {
    summary: "Switch a disk's LED on or off. The disk must belong to an OSD of this node",
    params: osdParams,
    body: z.strictObject({ on: z.boolean().default(true) }),
    reply: locatedDisk,
  },
} as const satisfies Record<string, Endpoint>;
