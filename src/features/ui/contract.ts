import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { name, type Shape, time } from "../../api/contract/shape.ts";
import { certificateRequest } from "../services/contract.ts";

export const pagePort = z.int().min(1024).max(65_535);

export const openPageRequest = certificateRequest.partial().extend({
  port: pagePort
    .optional()
    .describe("where every member listens; as before when it is left out, 7445 at first"),
});

const pageCertificate = z.object({ node: name, sha256: z.string() });

const pageLinks = z.object({
  links: z
    .array(z.string())
    .describe("at the common address, if there is one, then at this node; one login in all"),
  until: time.describe("when the links expire"),
  certificates: z.array(pageCertificate).describe("of the nodes that may answer at those addresses"),
});
export type PageLinks = Shape<typeof pageLinks>;

/** The PeerId of the node that made it, a dot, and the secret. */
export const loginCode = z.string().regex(/^\w{1,64}\.[\w-]{22}$/, "it takes the code of a link");

export const uiEndpoints = {
  openPage: {
    summary: "Serve the web page on all members, and make a link that logs in once",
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
  redeemPageLink: {
    summary: "Exchange the code of a link that this node made for a session",
    body: z.strictObject({ code: loginCode }),
    reply: z.object({ session: z.string() }),
  },
} as const satisfies Record<string, Endpoint>;
