import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { plainAdvice, type Shape, text } from "#api/contract/shape.ts";
import { incidentList } from "#features/monitoring/incidents/contract.ts";
import { headroom } from "#features/storage/capacity/contract.ts";

const finding = z.object({
  code: z.string(),
  severity: z.enum(["info", "warning", "error"]),
  text,
  remedy: text.nullable().describe("what to do; null if `text` already says so"),
  plain: z
    .object({ title: text, advice: plainAdvice.nullable() })
    .optional()
    .describe("the finding in the words of the web page, which avoids Ceph's terms"),
});

const examination = z.object({
  examined: z.array(z.string()).describe("names of the nodes that were examined"),
  silent: z.array(z.string()).describe("members that did not answer"),
  findings: z.array(finding).describe("the problems found, most severe first"),
  incidents: incidentList,
  headroom: headroom
    .optional()
    .describe(
      "which failures the cluster survives and how much it can still store; omitted if the cluster has no disks",
    ),
});
export type Examination = Shape<typeof examination>;

const place = z.object({ what: z.string(), address: z.string() });

/** What one node sees of itself and of the others. */
export const nodeExamination = z.object({
  room: z.object({ path: z.string(), freeBytes: z.number(), totalBytes: z.number() }),
  mtu: z.int().nullable().describe("MTU of the interface in Ceph's public network"),
  unreached: z.array(place).describe("running daemons on other members that this node cannot connect to"),
  truncated: z.array(z.string()).describe("addresses that small packets reach but full-size packets do not"),
  cluster_network: z
    .object({ mtu: z.int().nullable(), truncated: z.array(z.string()) })
    .optional()
    .describe(
      "the results of the network checks for Ceph's cluster network; omitted unless an OSD of this node uses that network",
    ),
  unheard: z
    .array(z.string())
    .describe("PeerIds of members on the same subnet from which no mDNS packets arrive"),
  failing: z.array(z.string()).optional().describe("disks that SMART reports as failing"),
  as_root: z
    .array(
      z.object({
        unit: z.string(),
        reason: text
          .nullable()
          .describe(
            "why the daemon runs as root; null if the daemon will run unprivileged after its next restart",
          ),
      }),
    )
    .optional()
    .describe("daemons that run as root although they should run unprivileged"),
  refused: z
    .array(z.object({ address: z.string(), protocol: z.string(), alternative: z.string() }))
    .optional()
    .describe("the latest clients that this node's gateways have refused because of their protocol"),
});
export type NodeExamination = Shape<typeof nodeExamination>;

const nodeLogs = z.array(z.object({ name: z.string(), text: z.string() }));
export type NodeLogs = Shape<typeof nodeLogs>;

export const doctorEndpoints = {
  examine: {
    summary: "Check all members and their network for problems, with a remedy for each",
    reply: examination,
  },
  examineNode: {
    summary: "Check only this node; the cluster-wide check calls this on every member",
    reply: nodeExamination,
  },
  problemReport: {
    summary:
      "The versions, incidents, history and recent logs of all reachable members as one text, without secrets",
    reply: z.object({ text: z.string() }),
  },
  nodeLogs: {
    summary: "The ends of this node's logs, without secrets; the problem report calls this on every member",
    reply: nodeLogs,
  },
} as const satisfies Record<string, Endpoint>;
