import { z } from "zod";
import { configuredDisk } from "#api/contract/disks.ts";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { cephHealth, condition } from "#api/contract/health.ts";
import { meshStatus, nodeState } from "#api/contract/mesh-status.ts";
import { name, type Shape, text, time } from "#api/contract/shape.ts";
import { incidentList } from "#features/monitoring/incidents/contract.ts";
import { shareProtection } from "#features/protection/backup/contract.ts";
import { mirrorCopy } from "#features/protection/replication/contract.ts";
import { headroom } from "#features/storage/capacity/contract.ts";

const serverInfo = z.object({
  name,
  version: z.string(),
  build: z
    .string()
    .nullable()
    .optional()
    .describe("the exact build of the running daemon; null if it is unknown"),
  cephVersion: z.string().nullable(),
  api_version: z.literal("1.0"),
  api_extensions: z.array(z.string()),
  state: nodeState,
});

export const readiness = z.object({
  /** This node is a member and Ceph's monitors answer. */
  ready: z.boolean(),
  /** As many OSDs are up as the largest pool (or the default size) has copies. */
  storage: z.boolean(),
  deferred: z.boolean().optional().describe("true if the cluster is waiting for `bootstrap-ceph`"),
  waitingFor: text.nullable(),
});
export type Readiness = Shape<typeof readiness>;

/** The longest time that one request may wait. A client that needs to wait longer repeats the request. */
const longestReadyWaitSeconds = 60;
export const readyQuery = z.strictObject({
  timeout: z.coerce
    .number<number>()
    .min(0)
    .max(longestReadyWaitSeconds)
    .default(0)
    .describe("seconds to wait until the node is ready or `waitingFor` changes"),
  storage: z.stringbool().default(false).describe("also wait until enough OSDs are up"),
});

/** MicroCeph's row of a service. */
export const service = z.object({
  service: z.string(),
  location: z.string().describe("name of the node that runs the service"),
  group_id: z.string(),
  info: z.string(),
});
export type Service = Shape<typeof service>;

export const health = z.object({ conditions: z.array(condition) });
export type Health = Shape<typeof health>;

/** `microceph status --format json`: the mesh status, and what Ceph adds. */
const statusReport = meshStatus.extend({
  /** Null while there is no Ceph or it was never heard of here. */
  health: cephHealth.nullable(),
  headroom: headroom
    .optional()
    .describe(
      "which failures the cluster tolerates, and how much more data it can store; omitted if the cluster has no disks",
    ),
  backups: z
    .array(shareProtection)
    .optional()
    .describe("when each share was last backed up; omitted if no backup target is configured"),
  not_backed_up: z
    .literal(true)
    .optional()
    .describe("set if the cluster has a share or a pool for data, but no backup target"),
  mirrors: z
    .array(mirrorCopy)
    .optional()
    .describe("how old the copy of each mirrored pool and directory is; omitted if nothing is mirrored"),
  disks: z.array(configuredDisk),
  services: z.array(service),
  conditions: z.array(condition),
  incidents: incidentList,
});
export type StatusReport = Shape<typeof statusReport>;

/** Total order of decisions: generation first, then revision. */
const decisionNumber = z.object({ generation: z.int(), revision: z.int() });

/** One decision as people see it; bodies and results stay inside. */
const journalEntry = z.object({
  id: z.string(),
  number: decisionNumber,
  kind: z.string(),
  state: z.enum(["open", "done", "abandoned"]),
  reason: text,
  agent: z.string().nullable().describe("ID (PeerId) of the node that carries out the decision"),
  openedAt: time,
  closedAt: time.nullable(),
});
export type JournalEntry = Shape<typeof journalEntry>;

export const statusEndpoints = {
  server: {
    summary: "Name, version, API extensions and state of this node",
    reply: serverInfo,
  },
  ready: {
    summary: "Whether Ceph answers and has enough OSDs up",
    query: readyQuery,
    reply: readiness,
  },
  status: {
    summary: "The state of the cluster: its members, Ceph's health, the disks and the services",
    reply: statusReport,
  },
  health: {
    summary: "Health conditions that need attention",
    reply: health,
  },
  services: {
    summary: "Services and their nodes",
    reply: z.array(service),
  },
  journal: {
    summary: "The entries of the decision journal that this node has stored, newest last",
    query: z.strictObject({
      limit: z.coerce
        .number<number>()
        .int()
        .min(1)
        .max(1000)
        .default(100)
        .describe("number of most recent entries to return"),
    }),
    reply: z.array(journalEntry),
  },
} as const satisfies Record<string, Endpoint>;
