import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { name, type Shape, text, time, unchangedFlag } from "#api/contract/shape.ts";

export const maxChannels = 16;
export const maxNotices = 128;
export const maxSilenceSeconds = 30 * 86_400;

export const channelName = z
  .string()
  .regex(/^[a-z0-9][a-z0-9._-]{0,39}$/, "must be 1 to 40 lowercase letters, digits, '.', '_' or '-'");
export const channelId = z.uuid();
export const channelKind = z.enum(["webhook", "ntfy", "gotify", "mail", "heartbeat"]);
export type ChannelKind = z.infer<typeof channelKind>;

const mailAddress = z
  .string()
  .max(254)
  .regex(/^[\w.!#$%&'*+/=?^`{|}~-]+@[A-Za-z0-9.-]+$/, "must be one mail address, such as me@example.org");

/** Where a channel delivers. The URL is a secret, so no reply contains this object. */
export const destination = z.object({
  kind: channelKind,
  url: z
    .string()
    .max(2048)
    .describe("the URL to which alerts are sent; for a mail channel, the URL of the SMTP server"),
  to: mailAddress.optional().describe("the recipient of mail"),
  from: mailAddress
    .optional()
    .describe(
      "the From address of mail; it defaults to the SMTP user if that is a mail address, and otherwise to the recipient's address",
    ),
});
export type Destination = Shape<typeof destination>;

/** The latest message about one incident. */
const notice = z.object({
  id: z.uuid(),
  incident: name,
  version: z
    .int()
    .min(0)
    .describe("version of the notice; a later notice about the same incident has a higher version"),
  event: z.enum(["opened", "worsened", "resolved"]),
  level: z
    .int()
    .min(1)
    .describe("how serious the incident is, based on its stage, its severity and its effect on data"),
  code: z.string().max(64),
  severity: z.enum(["warning", "error"]),
  title: z.string().max(300),
  body: z.string().max(3000),
  nodes: z.array(name).max(16),
  members: z
    .array(name)
    .max(16)
    .optional()
    .describe("IDs of the members in `nodes`; absent if an earlier version stored the notice"),
  reporter: name.describe("the member that first reported the incident"),
  reporterId: name
    .optional()
    .describe("ID of the reporting member; absent if an earlier version stored the notice"),
  hadQuorum: z.boolean().describe("whether the reporting member had a quorum when it reported the incident"),
  since: time.describe("when the incident began"),
  at: time.describe("when the event happened"),
  recurring: z.boolean().describe("true if the incident returned soon after it had been resolved"),
  recipients: z.array(channelId).max(64).describe("channels that are notified when the incident is resolved"),
  delivered: z.array(channelId).max(64),
  unconfirmed: z
    .record(channelId, z.int().min(1))
    .describe(
      "for each channel, the number of times that its server received the notice but did not confirm it",
    ),
});
export type Notice = Shape<typeof notice>;

const attempt = z.object({
  revision: z.int().min(1),
  at: time,
  node: name,
  error: text.nullable().describe("null if the attempt succeeded"),
  failingSince: time.nullable(),
});
export type Attempt = Shape<typeof attempt>;

export const ledger = z.object({
  notices: z.array(notice).max(maxNotices),
  attempts: z.record(channelId, attempt).describe("the last delivery attempt of each channel"),
});
export type Ledger = Shape<typeof ledger>;

export const senderState = z.object({
  ledger,
  sending: z.boolean().describe("true while the member is delivering messages or has messages queued"),
  restarting: z.boolean().describe("true while the member runs a job that restarts daemons one at a time"),
  incidents: z.array(name).max(1024).describe("IDs of the incidents that the member sees now"),
  destinations: z.array(channelId).max(256).describe("channels whose URL this member has stored"),
});
export type SenderState = Shape<typeof senderState>;

const channel = z.object({
  name: channelName,
  kind: channelKind,
  target: z
    .string()
    .describe(
      "the server's host name and, for a mail channel, the recipient; it never includes a path or a password",
    ),
  lastAttempt: attempt.omit({ revision: true }).nullable(),
  waiting: z.int().describe("messages that have not been delivered yet"),
  missingOn: z.array(name).describe("online members that cannot send because they lack the channel's URL"),
});
export type ChannelStatus = Shape<typeof channel>;

const silence = z.object({ silencedUntil: time.nullable() });
const channels = silence.extend({ channels: z.array(channel) });
export type AlertStatus = Shape<typeof channels>;

const named = z.object({ name: channelName });
const testResult = named.extend({
  error: text.nullable().describe("null if the server accepted the message"),
});
export type TestResult = Shape<typeof testResult>;

export const alertEndpoints = {
  alertChannels: { summary: "The alert channels and their last deliveries", reply: channels },
  addAlertChannel: {
    summary: "Add an alert channel",
    body: z.strictObject({ ...named.shape, ...destination.shape }),
    reply: channel.extend({ unchanged: unchangedFlag }),
  },
  removeAlertChannel: { summary: "Remove an alert channel", params: named, reply: named },
  testAlertChannels: {
    summary: "Send a test message from this member",
    body: z.strictObject({
      name: channelName.optional().describe("the channel to test (default: every channel)"),
    }),
    reply: z.array(testResult),
  },
  silenceAlerts: {
    summary: "Silence all alerts for a time",
    body: z.strictObject({
      seconds: z
        .int()
        .min(0)
        .max(maxSilenceSeconds, "must be at most 30 days")
        .describe("how long alerts are silenced; 0 turns alerts on again"),
    }),
    reply: silence,
  },
  exchangeAlertState: {
    summary: "Used between members: exchange the list of alerts that have already been sent",
    body: senderState,
    reply: senderState,
  },
  storeAlertDestination: {
    summary: "Used between members: store the destination of an alert channel",
    body: z.object({ id: channelId, destination }),
    reply: z.object({}),
  },
} as const satisfies Record<string, Endpoint>;
