import { z } from "zod";
import type { Endpoint } from "../../../api/contract/endpoint.ts";
import { flag, json, name, type Shape, time } from "../../../api/contract/shape.ts";
import { certificateRequest } from "../../access/s3/contract.ts";
import { userName } from "../../access/users/names.ts";
import { outcome, role } from "../accounts/state.ts";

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

export const accountPassword = z
  .string()
  .min(10, "must be at least 10 characters long")
  .max(256, "must be at most 256 characters long")
  .regex(/^[^\p{Cc}\p{Cs}]*$/u, "must not contain control characters");

const accountRow = z.object({
  name,
  role,
  two_step: z.boolean().describe("whether signing in also needs a code from an authenticator app (TOTP)"),
  password_set_at: time,
});
export type AccountRow = Shape<typeof accountRow>;

const changedAccount = accountRow.extend({
  pending_on: z.array(name).describe("members that were unreachable; they get the change when they return"),
});
export type ChangedAccount = Shape<typeof changedAccount>;

const accountParams = z.strictObject({ name: userName });
const accountChange = z.strictObject({
  recorded: flag(
    "set by the web page when it has already recorded the change in its history, under the signed-in account",
  ),
});

const activityRow = z.object({
  at: time,
  account: name.describe("an account's name, `(sign-in link)` or `(terminal)`"),
  action: name,
  subject: z.string().describe("what the action applied to"),
  node: name.describe("the member that handled the request"),
  outcome: outcome.describe("`requested`: no reply arrived; `started`: a job has not reported its end"),
});
export type ActivityRow = Shape<typeof activityRow>;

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

const stateMessage = z.object({ digest: z.string(), state: json });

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
  redeemPageLink: {
    summary: "Start a session, using the code of a sign-in link that this node created",
    body: z.strictObject({ code: loginCode }),
    reply: z.object({ session: z.string() }),
  },
  accounts: {
    summary: "The accounts that can sign in to the web page",
    reply: z.array(accountRow),
  },
  addAccount: {
    summary: "Add an account for the web page",
    body: accountChange.extend({ name: userName, password: accountPassword, role }),
    reply: changedAccount,
  },
  resetAccount: {
    summary: "Set an account's password, turn its two-step sign-in off, and end its sessions",
    params: accountParams,
    body: accountChange.extend({ password: accountPassword }),
    reply: changedAccount,
  },
  setAccountRole: {
    summary: "Change an account's role; the new role also applies to the account's current sessions",
    params: accountParams,
    body: accountChange.extend({ role }),
    reply: changedAccount,
  },
  removeAccount: {
    summary: "Remove an account, and end its sessions",
    params: accountParams,
    body: accountChange,
    reply: changedAccount,
  },
  activity: {
    summary: "The sign-ins to the web page, and the changes that each person made; newest last",
    query: z.strictObject({ limit: z.coerce.number<number>().int().min(1).max(10_000).default(50) }),
    reply: z.array(activityRow),
  },
  pageAuthority: {
    summary: "The certificate authority of the web page, if the cluster has one",
    reply: z.object({ authority: authorityReport.nullable() }),
  },
  createPageAuthority: {
    summary: "Create the certificate authority of the web page unless it exists; the members then use it",
    body: accountChange,
    reply: authorityReport,
  },
  replacePageAuthority: {
    summary:
      "Replace the certificate authority of the web page with one for the cluster's current names and networks",
    body: accountChange,
    reply: authorityReport,
  },
  exchangePageState: {
    summary: "Used between members: merge the accounts, history and certificates of the web page",
    body: stateMessage,
    reply: stateMessage,
  },
} as const satisfies Record<string, Endpoint>;
