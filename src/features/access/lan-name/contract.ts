import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { job } from "#api/contract/jobs.ts";
import type { Shape } from "#api/contract/shape.ts";
import { domainName, hostLabel, maxNameLength } from "#features/cluster/host-names/names.ts";

const nameRule = `must be 1 to ${maxNameLength} letters (a to z), digits or '-', and must start and end with a letter or digit`;
export const requestedName = z
  .string()
  .max(maxNameLength + ".local".length, nameRule)
  .toLowerCase()
  .overwrite((name) => name.replace(/\.local$/, ""))
  .refine((name) => name.length <= maxNameLength && hostLabel.safeParse(name).success, nameRule);

const setNameRequest = z.strictObject({
  name: requestedName
    .optional()
    .describe("the name on the local network, without .local (default: the current name)"),
  domain: domainName
    .nullable()
    .optional()
    .describe(
      "DNS name that you have set up for the cluster; null removes the name (default: keep the current name)",
    ),
  skip_restart: z.boolean().default(false).describe("do not restart the S3 gateways"),
});
export type SetNameRequest = Shape<typeof setNameRequest>;

export const responderState = z.object({
  requested: z
    .string()
    .nullable()
    .describe("the name that this member has been asked to announce; null if there is none"),
  claimed: z.string().nullable().describe("the name that this member currently announces, without .local"),
  windows: z.boolean().describe("whether this member answers WS-Discovery"),
  windows_error: z
    .string()
    .nullable()
    .describe("the error that prevents this member from answering WS-Discovery requests"),
});
export type ResponderState = Shape<typeof responderState>;

const nameReport = z.object({
  state: z
    .enum(["off", "pending", "announced", "unknown"])
    .describe(
      "`pending` means that no member announces the name yet; `unknown` means that the announcing member does not respond",
    ),
  name: z.string().describe("the name in use, with .local"),
  requested: z
    .string()
    .describe(
      "the configured name; it differs from `name` if another device already uses the configured name",
    ),
  domain: z.string().nullable(),
  address: z.string().nullable().describe("the address to which the name resolves"),
  virtual_ip: z.boolean().describe("whether the address is the virtual IP"),
  announcer: z.string().nullable().describe("the member that announces the name"),
  services: z.array(
    z.object({ type: z.string(), suffix: z.string().nullable(), address: z.string(), port: z.int() }),
  ),
  windows: z.boolean().describe("whether the cluster is announced by WS-Discovery"),
  warnings: z.array(z.string()),
});
export type NameReport = Shape<typeof nameReport>;

export const nameEndpoints = {
  lanName: {
    summary: "The cluster's name on the local network, and the services that are announced under it",
    reply: nameReport,
  },
  setLanName: {
    summary: "Announce the cluster on the local network, and set its .local name or its DNS name",
    body: setNameRequest,
    reply: z.object({
      job: job.nullable().describe("the job that configures the S3 gateways for the DNS name"),
    }),
  },
  disableLanName: {
    summary: "Stop announcing the cluster's name and services. The DNS name is kept",
    reply: nameReport,
  },
  lanNameResponder: {
    summary: "Used between members: report which name this member announces",
    reply: responderState,
  },
} as const satisfies Record<string, Endpoint>;
