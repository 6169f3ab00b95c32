import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { flag, type Shape, text } from "../../api/contract/shape.ts";
import { plainName } from "../../ids/label.ts";

const optionName = z
  .string()
  .regex(/^[a-z][a-z0-9_]{1,127}$/, "an option of Ceph: small letters, digits and '_'");
/** `global`, `osd`, `osd.3`, `client.rgw`: who is told. */
const sectionName = z.string().regex(/^[a-z]+(?:\.[A-Za-z0-9_.-]{1,100})?$/, "global, osd, osd.3, …");
/** One line that may be put into ceph.conf and on a command's line. */
const optionValue = z
  .string()
  .max(4096)
  .regex(/^[^\r\n]*$/, "one line");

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
  /** Daemons heed a change without a restart. */
  runtime: z.boolean(),
  values: z.array(z.object({ section: z.string(), value: z.string() })),
});
export type ConfigOption = Shape<typeof configOption>;

export const configChange = z.strictObject({
  key: optionName,
  value: optionValue,
  section: sectionName.default("global"),
  wait: z.boolean().default(true).describe("for MicroCeph's clients; a job is waited for by its id"),
  skip_restart: flag("daemons that would have to be restarted are not"),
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
  host: z.string().describe("a member's name; `*`: all"),
});
export type ClientConfigRow = Shape<typeof clientConfigRow>;
const clientConfigParams = z.strictObject({ key: clientOption });
export const clientConfigRequest = z.strictObject({
  value: z
    .string()
    .max(32)
    .regex(/^[A-Za-z0-9]+$/, "it takes letters and digits: true, 67108864"),
  host: z.string().min(1).max(253).default("*"),
  wait: z.boolean().default(true).describe("for MicroCeph's clients"),
});

export const clientKeyRequest = z.strictObject({
  older: flag("of the kind that kernels before Linux 7.0 and Ceph 18 and older need; Ceph then accepts both"),
});
const clientKeyReply = z.object({
  entity: z.string(),
  key: z.string(),
  /** Who has a key of the older kind after this: while there is one, Ceph accepts such keys. */
  older_clients: z.array(z.string()),
});
export type ClientKeyReply = Shape<typeof clientKeyReply>;

export const configEndpoints = {
  config: {
    summary: "Ceph options that are set, and for whom",
    reply: z.array(configRow),
  },
  configOption: {
    summary: "One option of Ceph: what it means, what it may be, and what it is set to",
    params: z.strictObject({ key: optionName }),
    reply: configOption,
  },
  changeConfig: {
    summary:
      "Set an option of Ceph; daemons that read it only at their start are restarted in turn. The job's result is a ConfigReply",
    body: configChange,
  },
  resetConfig: {
    summary: "Unset an option of Ceph, as it is set; the job's result is a ConfigReply",
    body: configReset,
  },
  clientConfig: {
    summary: "Options of Ceph's clients on the members' hosts",
    reply: z.array(clientConfigRow),
  },
  setClientConfig: {
    summary: "Tell Ceph's clients on one member's host, or on all, by ceph.conf",
    params: clientConfigParams,
    body: clientConfigRequest,
    reply: z.array(clientConfigRow),
  },
  resetClientConfig: {
    summary: "Remove options of Ceph's clients on the members' hosts",
    params: clientConfigParams,
    body: z.strictObject({ host: z.string().min(1).max(253).default("*") }),
    reply: z.array(clientConfigRow),
  },
  rekeyClient: {
    summary: "Give a client outside the cluster another key; its former one stops working",
    params: z.strictObject({
      client: plainName(100).describe("with or without `client.`"),
    }),
    body: clientKeyRequest,
    reply: clientKeyReply,
  },
} as const satisfies Record<string, Endpoint>;
