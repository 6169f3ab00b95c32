import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { name, type Shape, time } from "#api/contract/shape.ts";
import { certificateRequest } from "#features/access/s3/contract.ts";

export const pagePort = z.int().min(1024).max(65_535);

export const openPageRequest = certificateRequest.partial().extend({
  port: pagePort
    .optional()
    .describe("port of the web page on every member (default: the current port, or 7445 if none is set)"),
});

const pageCertificate = z.object({ node: name, sha256: z.string() });

const pageLinks = z.object({
  links: z
    .array(z.string())
    .describe(
      "links to the virtual IP, if there is one, and to this node; using one link invalidates the others",
    ),
  until: time.describe("when the links expire"),
  certificates: z
    .array(pageCertificate)
    .describe("certificates of the nodes that might respond at the addresses in the links"),
});
export type PageLinks = Shape<typeof pageLinks>;

/** The PeerId of the node that made it, a dot, and the secret. */
export const loginCode = z.string().regex(/^\w{1,64}\.[\w-]{22}$/, "must be the code from a sign-in link");

export const uiEndpoints = {
  openPage: {
    summary: "Enable the web page on all members, and create a one-time sign-in link",
    body: openPageRequest,
    reply: pageLinks,
  },
  closePage: {
    summary: "Stop serving the web page, and end all its sessions",
    body: z.strictObject({}),
    reply: z.object({ enabled: z.literal(false) }),
  },
  pageCertificate: {
    summary: "Fingerprint of the certificate with which this node serves the web page",
    reply: pageCertificate,
  },
  pageAccess: {
    summary: "How to reach this node's web page",
    reply: z.object({
      address: z.string(),
      isClusterChosen: z.boolean().describe("false until somebody has chosen a cluster on this node"),
      page: z.string().nullable().describe("the page's URL; null if the page is disabled"),
      link: z
        .string()
        .nullable()
        .describe(
          "a secret setup link; null unless the USB stick has installed this node and no account has existed",
        ),
    }),
  },
  redeemPageLink: {
    summary: "Start a session, using the code of a sign-in link that this node created",
    body: z.strictObject({ code: loginCode }),
    reply: z.object({ session: z.string() }),
  },
} as const satisfies Record<string, Endpoint>;
