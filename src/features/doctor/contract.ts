import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { type Shape, text } from "../../api/contract/shape.ts";

const finding = z.object({
  code: z.string(),
  severity: z.enum(["info", "warning", "error"]),
  text,
  remedy: text.nullable().describe("what to do; null where the text says it"),
});
export type Finding = Shape<typeof finding>;

const examination = z.object({
  examined: z.array(z.string()).describe("names of the nodes that were examined"),
  silent: z.array(z.string()).describe("members that did not answer"),
  findings: z.array(finding).describe("the gravest first"),
});
export type Examination = Shape<typeof examination>;

const place = z.object({ what: z.string(), address: z.string() });

/** What one node sees of itself and of the others. */
export const nodeExamination = z.object({
  room: z.object({ path: z.string(), freeBytes: z.number(), totalBytes: z.number() }),
  mtu: z.int().nullable().describe("of the interface in Ceph's public network"),
  unreached: z.array(place).describe("daemons of others that run and take no connection from here"),
  truncated: z.array(z.string()).describe("addresses that small packets reach, and whole ones do not"),
  unheard: z.array(z.string()).describe("PeerIds of members on the same subnet that are not heard by mDNS"),
  failing: z.array(z.string()).optional().describe("disks that say by SMART that they fail"),
});
export type NodeExamination = Shape<typeof nodeExamination>;

export const doctorEndpoints = {
  examine: {
    summary: "What is wrong, or soon will be, on all members and between them, each with its remedy",
    reply: examination,
  },
  examineNode: {
    summary: "What this node sees of itself and of the others, for the examination of all",
    reply: nodeExamination,
  },
} as const satisfies Record<string, Endpoint>;
