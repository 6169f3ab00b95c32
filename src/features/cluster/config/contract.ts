import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, type Shape, text } from "#api/contract/shape.ts";

import { plainName } from "#ids/label.ts";

const optionName = z
  .string()
  .regex(/^[a-z][a-z0-9_]{1,127}$/, "must be a Ceph option name: lowercase letters, digits and '_'");
/** `global`, `osd`, `osd.3`, `client.rgw`: the daemons that an option applies to. */
const sectionName = z
  .string()
  .regex(/^[a-z]+(?:\.[A-Za-z0-9_.-]{1,100})?$/, "must be a section such as global, osd or osd.3");
/** One line that may be put into ceph.conf and on a command's line. */
const optionValue = z
  .string()
  .max(4096)
  .regex(/^[^\r\n]*$/, "must be a single line");

const configRow = z.object({ key: z.string(), value: z.string(), section: z.string() });
export type ConfigRow = Shape<typeof configRow>;

export const configOption = z.object({
  key: z.string(),
  type: z.string(),
  description: text,
  default: z.string(),
  min: z.string(),
  max: z.string(),
  choices: z.array(z.string()),
  /** Daemons apply a change without a restart. */
  runtime: z.boolean(),
  values: z.array(z.object({ section: z.string(), value: z.string() })),
});
export type ConfigOption = Shape<typeof configOption>;

export const configChange = z.strictObject({
  key: optionName,
  value: optionValue,
  section: sectionName.default("global"),
  wait: z
    .boolean()
    .default(true)
    .describe(
      "accepted for compatibility with MicroCeph, but has no effect. To wait for the change, wait for the returned job",
    ),
  skip_restart: flag("do not restart daemons that read the option only at startup"),
});
export const configReset = configChange.omit({ value: true });

/** Result of the job. */
const configReply = z.object({
  key: z.string(),
  section: z.string(),
  value: z.string().nullable(),
  restarted: z.array(z.string()),
  /** Daemons read it only at their start, and have not been restarted. */
  pending: z.boolean(),
});
export type ConfigReply = Shape<typeof configReply>;

/** As MicroCeph has them: what librbd heeds on the hosts of the members. */
const clientOption = z.enum([
  "rbd_cache",
  "rbd_cache_size",
  "rbd_cache_writethrough_until_flush",
  "rbd_cache_max_dirty",
  "rbd_cache_target_dirty",
]);
export type ClientOption = Shape<typeof clientOption>;
const clientConfigRow = z.object({
  key: z.string(),
  value: z.string(),
  host: z.string().describe("a member's name, or `*` for all members"),
});
export type ClientConfigRow = Shape<typeof clientConfigRow>;
const clientConfigParams = z.strictObject({ key: clientOption });
export const clientConfigRequest = z.strictObject({
  value: z
    .string()
    .max(32)
    .regex(/^[A-Za-z0-9]+$/, "must consist of letters and digits, such as true or 67108864"),
  host: z.string().min(1).max(253).default("*"),
  wait: z.boolean().default(true).describe("accepted for compatibility with MicroCeph"),
});

export const disconnectClients = flag("go ahead even if this disconnects clients that are using a key");

const clientParams = z.strictObject({
  client: plainName(100).describe("the client's name, with or without `client.`"),
});
export const clientKeyRequest = z.strictObject({
  older: flag(
    "create a key of the older type (aes), for a client whose Linux is older than 7.0, or whose Ceph is older than 19.2.6 (for Ceph 20: older than 20.2.4)",
  ),
  disconnect_clients: disconnectClients,
});
const entityReply = z.object({ entity: z.string() });
const clientKeyReply = entityReply.extend({
  key: z.string(),
  /** The clients that now have an older key. Ceph accepts the older type until this list is empty. */
  older_clients: z.array(z.string()),
  warnings: z.array(text),
});
export type ClientKeyReply = Shape<typeof clientKeyReply>;

const kernelKeyParams = z.strictObject({
  use: z
    .enum(["rbd", "cephfs"])
    .describe("whether the key is for mapping images or for mounting file systems"),
});
const kernelKeyReply = entityReply.extend({
  keyring: z.string().describe("path of the keyring file on this member"),
  older: z.boolean().describe("true if the key has the older type (aes)"),
  changed: z.boolean().describe("true if this request created or updated the keyring file"),
});
export type KernelKeyReply = Shape<typeof kernelKeyReply>;

export const localClients = z.object({
  sessions: z
    .array(z.object({ entity: text, globalId: z.number(), address: text, host: text }))
    .nullable()
    .describe("client sessions of this member's monitor; null if no monitor answers here"),
  storage_clients: z
    .array(z.number())
    .describe("global ids of the clients that have an image open or a file system mounted"),
  silent_daemons: z
    .array(text)
    .optional()
    .describe("the OSDs and metadata servers that did not list their clients in time"),
  kernel: z
    .array(z.object({ entity: text, what: text }))
    .describe("the RBD images and CephFS file systems that this member's kernel has mapped or mounted"),
  addresses: z.array(text).describe("all IP addresses of this member"),
});
export type LocalClients = Shape<typeof localClients>;

const encryptionModes = ["off", "prefer", "strict"] as const;

export const encryptionRequest = z.strictObject({
  mode: z
    .enum(encryptionModes, { error: "the mode must be off, prefer or strict" })
    .describe(
      "`prefer` encrypts traffic but still accepts unencrypted clients; `strict` refuses unencrypted clients",
    ),
  force: flag("continue even if data is degraded or becomes unavailable during a restart"),
  disconnect_clients: flag("continue even if unencrypted kernel clients are connected"),
});

const encryptionReply = z.object({
  mode: z
    .enum([...encryptionModes, "custom"])
    .describe("the current mode; `custom` means that Ceph's options were set by hand"),
  pending: z
    .boolean()
    .describe("true if some daemons have not restarted yet and still use the previous mode"),
  restarted: z.array(z.string()),
});
export type EncryptionReply = Shape<typeof encryptionReply>;

export const configEndpoints = {
  config: {
    summary: "List the Ceph options that are set, with their sections",
    query: z.strictObject({
      secrets: z.enum(["true", "false"]).optional().describe("show passwords instead of hiding them"),
    }),
    reply: z.array(configRow),
  },
  configOption: {
    summary: "Show a Ceph option's description, allowed values and current values",
    params: z.strictObject({ key: optionName }),
    reply: configOption,
  },
  changeConfig: {
    summary:
      "Set a Ceph option. Daemons that read it only at startup are restarted one at a time. The job's result is a ConfigReply object",
    body: configChange,
    result: configReply,
  },
  resetConfig: {
    summary: "Reset a Ceph option to its default. The job's result is a ConfigReply object",
    body: configReset,
    result: configReply,
  },
  networkEncryption: {
    summary: "Show how much of Ceph's network traffic is encrypted",
    reply: encryptionReply,
  },
  setNetworkEncryption: {
    summary:
      "Change the network encryption, and restart the daemons one at a time. The job's result is {mode, pending, restarted}",
    body: encryptionRequest,
    result: encryptionReply,
  },
  clientConfig: {
    summary: "List the options for Ceph clients that run on members",
    reply: z.array(clientConfigRow),
  },
  setClientConfig: {
    summary: "Set a client option in the ceph.conf of one member or of all members",
    params: clientConfigParams,
    body: clientConfigRequest,
    reply: z.array(clientConfigRow),
  },
  resetClientConfig: {
    summary: "Remove a client option from the ceph.conf of one member or of all members",
    params: clientConfigParams,
    body: z.strictObject({ host: z.string().min(1).max(253).default("*") }),
    reply: z.array(clientConfigRow),
  },
  rekeyClient: {
    summary: "Replace a client's key. The previous key stops working",
    params: clientParams,
    body: clientKeyRequest,
    reply: clientKeyReply,
  },
  keepOlderKey: {
    summary:
      "Record that a client needs its key of the older type (aes), so that the key no longer causes a health warning",
    params: clientParams,
    body: z.strictObject({}),
    reply: entityReply,
  },
  createKernelKey: {
    summary:
      "Create a Ceph key for this member's kernel clients (RBD or CephFS) if there is none, and store the key in a keyring file",
    params: kernelKeyParams,
    body: z.strictObject({}),
    reply: kernelKeyReply,
  },
  removeKernelKey: {
    summary: "Remove the Ceph key that this member's kernel uses for RBD or CephFS",
    params: kernelKeyParams,
    body: z.strictObject({ disconnect_clients: disconnectClients }),
    reply: entityReply,
  },
  localClients: {
    summary:
      "List the clients that are connected to this member's Ceph daemons, and the images and file systems that this member has mapped or mounted",
    reply: localClients,
  },
} as const satisfies Record<string, Endpoint>;
