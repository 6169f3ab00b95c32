import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { job } from "#api/contract/jobs.ts";
import { flag, name, type Shape, time } from "#api/contract/shape.ts";

/** A change that the web page's history lists. */
export const recordedChange = z.strictObject({
  recorded: flag(
    "set by the web page when it has already recorded the change in its history, under the signed-in account",
  ),
});

const authorityReport = z.object({
  certificate: z.string().describe("PEM"),
  sha256: z.string(),
  expires_at: time,
  names: z
    .array(name)
    .describe("the certificate authority is valid only for these DNS names and their subdomains"),
  networks: z
    .array(name)
    .describe("the certificate authority is valid only for IP addresses in these networks"),
  uncovered: z
    .array(name)
    .describe("names and addresses of the web page that the certificate authority does not cover"),
});
export type AuthorityReport = Shape<typeof authorityReport>;

export const certificateEndpoints = {
  pageAuthority: {
    summary: "The certificate authority of the web page, if the cluster has one",
    reply: z.object({ authority: authorityReport.nullable() }),
  },
  createPageAuthority: {
    summary: "Create the certificate authority of the web page unless it exists; the members then use it",
    body: recordedChange,
    reply: authorityReport,
  },
  replacePageAuthority: {
    summary:
      "Replace the certificate authority of the web page with one for the cluster's current names and networks",
    body: recordedChange,
    reply: authorityReport.extend({
      job: job
        .optional()
        .describe("the job that waits until the S3 gateways use the new certificate authority"),
    }),
  },
} as const satisfies Record<string, Endpoint>;
