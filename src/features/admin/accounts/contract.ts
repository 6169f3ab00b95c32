import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { json, name, type Shape, time, unchangedFlag } from "#api/contract/shape.ts";
import { recordedChange } from "#features/cluster/certificates/contract.ts";
import { userName } from "#features/storage/share-volumes/user-names.ts";
import { isMisread, misreadRule } from "#ids/misread-text.ts";
import { ending, outcome, role } from "./state.ts";

export const accountPassword = z
  .string()
  .min(10, "must be at least 10 characters long")
  .max(256, "must be at most 256 characters long")
  .regex(/^[^\p{Cc}\p{Cs}]*$/u, "must not contain control characters")
  .refine((text) => !isMisread(text), misreadRule);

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

const activityRow = z.object({
  at: time,
  account: name.describe("an account's name, `(sign-in link)`, `(terminal)` or `(share user)`"),
  action: name,
  subject: z.string().describe("what the action applied to"),
  node: name.describe("the member that handled the request"),
  outcome: outcome.describe("`requested`: no reply arrived; `started`: a job has not reported its end"),
  ending: ending.optional().describe("the exact outcome, and the reason unless that is `changed`"),
  job: z.string().optional().describe("the job on `node` that the request has started"),
});
export type ActivityRow = Shape<typeof activityRow>;

const stateMessage = z.object({ digest: z.string(), state: json });

export const accountEndpoints = {
  accounts: {
    summary: "The accounts that can sign in to the web page",
    reply: z.array(accountRow),
  },
  addAccount: {
    summary: "Add an account for the web page",
    body: recordedChange.extend({
      name: userName,
      password: accountPassword,
      role: role.optional().describe("default: administrator for the first account, and otherwise viewer"),
    }),
    reply: changedAccount,
  },
  resetAccount: {
    summary: "Set an account's password, turn its two-step sign-in off, and end its sessions",
    params: accountParams,
    body: recordedChange.extend({ password: accountPassword }),
    reply: changedAccount,
  },
  setAccountRole: {
    summary: "Change an account's role; the new role also applies to the account's current sessions",
    params: accountParams,
    body: recordedChange.extend({ role }),
    reply: changedAccount.extend({ unchanged: unchangedFlag }),
  },
  removeAccount: {
    summary: "Remove an account, and end its sessions",
    params: accountParams,
    body: recordedChange,
    reply: changedAccount,
  },
  activity: {
    summary: "The sign-ins to the web page, and the changes that each person made; newest last",
    query: z.strictObject({ limit: z.coerce.number<number>().int().min(1).max(10_000).default(50) }),
    reply: z.array(activityRow),
  },
  exchangePageState: {
    summary: "Used between members: merge the accounts, history and certificates of the web page",
    body: stateMessage,
    reply: stateMessage,
  },
} as const satisfies Record<string, Endpoint>;
