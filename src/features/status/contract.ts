import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { name, type Shape, text, time } from "../../api/contract/shape.ts";
import { headroom } from "../capacity/contract.ts";
import { configuredDisk } from "../disks/contract.ts";
import { incidentList } from "../incidents/contract.ts";
import { meshStatus, nodeState } from "../mesh/contract.ts";

const serverInfo = z.object({
  name,
  version: z.string(),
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

/** Longest time one question may hang, in seconds; ask again for more. */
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
  location: z.string().describe("name of its node"),
  group_id: z.string(),
  info: z.string(),
});
export type Service = Shape<typeof service>;

/** A declared condition of the mesh that a person should know of. */
export const condition = z.object({
  code: z.string(),
  severity: z.enum(["error", "warning", "info"]),
  text,
  subject: z
    .object({
      node: z.string().optional().describe("name of a member"),
      service: z.string().optional().describe("kind of service or daemon"),
    })
    .optional()
    .describe("what the condition is about"),
});
export type Condition = Shape<typeof condition>;
export const health = z.object({ conditions: z.array(condition) });
export type Health = Shape<typeof health>;

const recovery = z.object({
  degraded: z.number().describe("number of missing object replicas"),
  misplaced: z.number().describe("number of object replicas that must move"),
  percent: z.number().describe("percentage of replicas that are correctly placed"),
  secondsLeft: z.number().nullable().describe("estimate at the current rate; null while no data is moving"),
});
export type Recovery = Shape<typeof recovery>;

/** What Ceph says of itself, with the time of its saying. */
const cephHealth = z.object({
  status: z
    .enum(["HEALTH_OK", "HEALTH_WARN", "HEALTH_ERR"])
    .describe("Ceph's health status, or a worse one if the members detect a fault before Ceph does"),
  checks: z.array(z.object({ code: z.string(), severity: z.string(), summary: text })),
  asOf: time,
  answers: z
    .boolean()
    .optional()
    .describe(
      "false if the monitors do not respond to this node; the numbers are then the last known values",
    ),
  monitors: z.object({ total: z.int(), inQuorum: z.int() }),
  osds: z.object({ total: z.int(), up: z.int(), in: z.int() }),
  pools: z.int(),
  usage: z.object({ totalBytes: z.int(), usedBytes: z.int(), availableBytes: z.int() }),
  recovery: recovery.optional().describe("omitted while all replicas are correctly placed"),
});
export type CephHealth = Shape<typeof cephHealth>;

/** `microceph status --format json`: the mesh status, and what Ceph adds. */
const statusReport = meshStatus.extend({
  /** Null while there is no Ceph or it was never heard of here. */
  health: cephHealth.nullable(),
  headroom: headroom
    .optional()
    .describe("what the cluster survives and can still store; omitted without disks"),
  disks: z.array(configuredDisk),
  services: z.array(service),
  conditions: z.array(condition),
  incidents: incidentList.optional(),
});
export type StatusReport = Shape<typeof statusReport>;

export const settings = z.record(z.string(), z.string());
export type Settings = Shape<typeof settings>;
export const setting = z.object({ key: z.string(), value: z.string() });
export type Setting = Shape<typeof setting>;
const settingParams = z.strictObject({
  key: z
    .string()
    .regex(
      /^[a-z][a-z0-9_.-]{0,127}$/,
      "use only lowercase letters, digits, '.', '_' and '-', for example grace.service",
    ),
});

/** Total order of decisions: generation first, then revision. */
const decisionNumber = z.object({ generation: z.int(), revision: z.int() });

/** One decision as people see it; bodies and results stay inside. */
const journalEntry = z.object({
  id: z.string(),
  number: decisionNumber,
  kind: z.string(),
  state: z.enum(["open", "done", "abandoned"]),
  reason: text,
  agent: z.string().nullable().describe("PeerId of the node that carries it out"),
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
    summary: "The mesh, Ceph's health, disks and services",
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
  settings: {
    summary: "All settings of the cluster",
    reply: settings,
  },
  setting: {
    summary: "One setting",
    params: settingParams,
    reply: setting,
  },
  setSetting: {
    summary: "Change a setting",
    params: settingParams,
    body: z.strictObject({ value: z.string().max(4096) }),
    reply: setting,
  },
  resetSetting: {
    summary: "Reset a setting to its default",
    params: settingParams,
    reply: settings,
  },
  journal: {
    summary: "Journal entries stored on this node, newest last",
    query: z.strictObject({
      limit: z.coerce.number<number>().int().min(1).max(1000).default(100).describe("newest entries"),
    }),
    reply: z.array(journalEntry),
  },
} as const satisfies Record<string, Endpoint>;
