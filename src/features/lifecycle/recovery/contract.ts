import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, name, nodeReference, type Shape } from "#api/contract/shape.ts";
import { backupFile } from "#features/protection/state-backup/contract.ts";

const recoveryRequest = z.strictObject({
  lost: z
    .array(nodeReference)
    .max(100)
    .describe("every unreachable voter, by name or PeerId; list only those that are permanently lost"),
  discard_newer: z
    .boolean()
    .optional()
    .describe("confirm the loss of newer decisions that are known only to voters without etcd data"),
});

/** What a member last knew of the journal. */
const knownNumber = z.object({ generation: z.int(), revision: z.int() }).nullable();

/** What a recovery on this node would do; nothing has been changed. */
const recoveryPlan = z.object({
  /** The one that would decide alone: this node. */
  survivor: name,
  /** Why it is refused now; null when it can be done. */
  refused: z.string().nullable(),
  /** The new generation of decisions. */
  generation: z.int(),
  /** Voters that do not answer: all of them must be declared lost. */
  lost: z.array(name),
  members: z.array(
    z.object({
      name,
      voter: z.boolean(),
      monitor: z.boolean(),
      presence: z.string(),
      /** Its last decision; null: it could not be asked. */
      last: knownNumber,
    }),
  ),
  steps: z.array(z.string()),
});
export type RecoveryPlan = Shape<typeof recoveryPlan>;

/** Result of the job. */
const recoveryReply = z.object({
  survivor: name,
  generation: z.int(),
  /** Whether Ceph's monitors answer. */
  ceph: z.boolean(),
});
export type RecoveryReply = Shape<typeof recoveryReply>;

const resetRequest = z.strictObject({
  keep_disks: flag("forget this node's OSDs, but leave the data on their disks untouched"),
});

/** The identity that is given up. */
const resetReply = z.object({ id: nodeReference });

const rebuildRequest = z.strictObject({
  lost: z
    .array(nodeReference)
    .max(100)
    .describe("unreachable OSD hosts, by name or PeerId; list only those that are permanently lost"),
  backup: backupFile
    .optional()
    .describe("a file from `cluster backup`, whose passwords, keys and settings the new monitor gets"),
});

/** What rebuilding the monitors would do; nothing has been changed. */
const rebuildPlan = z.object({
  /** Why it is refused now; null when it can be done. */
  refused: z.string().nullable(),
  hosts: z.array(
    z.object({
      name,
      presence: z.string(),
      /** OSDs that it says it has. */
      osds: z.int(),
    }),
  ),
  /** Hosts of OSDs that do not answer: each must be declared lost. */
  lost: z.array(name),
  steps: z.array(z.string()),
});
export type RebuildPlan = Shape<typeof rebuildPlan>;

/** Result of the job. */
export const rebuildReply = z.object({
  /** The host of the only monitor there is now. */
  monitor: z.string(),
  hosts: z.array(
    z.object({
      host: z.string(),
      /** OSDs that gave their maps. */
      osds: z.array(z.int()),
      /** Those that did not, each with the reason. */
      left: z.array(z.string()),
    }),
  ),
  /** File systems that are known again. */
  file_systems: z.array(z.string()),
  client_keys: z
    .array(z.string())
    .optional()
    .describe("the Ceph users whose keys in the backup are valid again"),
  warnings: z.array(z.string()).optional(),
});
export type RebuildReply = Shape<typeof rebuildReply>;

export const diskKeysReply = z.object({
  lost: z.array(z.int()).describe("encrypted OSDs that no known key can unlock"),
  unchecked: z.array(z.int()).describe("OSDs whose disk or key could not be read"),
});
export type DiskKeysReply = Shape<typeof diskKeysReply>;

const fileSystemRepair = z.object({
  name: z.string(),
  /** True if changes that only the journal held may be lost. */
  journal_discarded: z.boolean(),
  /** The file with the metadata from before the repair; null if the file system was online. */
  metadata_copy: z.string().nullable(),
  warnings: z.array(z.string()),
});
export type FileSystemRepair = Shape<typeof fileSystemRepair>;

export const recoveryEndpoints = {
  planRecovery: {
    summary: "Preview a recovery on this node, with each member's last known state",
    reply: recoveryPlan,
  },
  recover: {
    summary:
      "Make this node the only voter after a majority of the voters is lost. The job's result is a RecoveryReply object",
    body: recoveryRequest,
    result: recoveryReply,
  },
  reset: {
    summary:
      "Reset this node and give it a new identity, provided that no cluster depends on it. The daemon restarts",
    body: resetRequest,
    reply: resetReply,
  },
  planMonitorRebuild: {
    summary: "Preview rebuilding a monitor from the OSDs",
    reply: rebuildPlan,
  },
  rebuildMonitors: {
    summary:
      "Rebuild a monitor from the OSDs after all monitors are lost. The job's result is a RebuildReply object",
    body: rebuildRequest,
    result: rebuildReply,
  },
  recoverFileSystem: {
    summary:
      "Save a damaged file system's metadata, repair the file system, and scrub it. The job's result is {name, journal_discarded, metadata_copy, warnings}",
    body: z.strictObject({
      name: z.string().min(1).max(200).optional().describe("the file system (default: the damaged one)"),
      confirmed: flag("agree to discard the journal if nothing else helps; recent changes can be lost"),
    }),
    result: fileSystemRepair,
  },
  giveUpData: {
    summary:
      "List the data of which no OSD has a readable copy, or give that data up. The job's result is {id, given_up, losses}",
    body: z.strictObject({
      confirmed: z.string().max(64).optional().describe("the ID of the list that is to be given up"),
    }),
    result: z.object({ id: z.string(), given_up: z.boolean(), losses: z.array(z.string()) }),
  },
  acceptLosses: {
    summary: "Stop reporting the data that was given up and has not been restored",
    body: z.strictObject({}),
    reply: z.object({ losses: z.array(z.string()) }),
  },
  checkDiskKeys: {
    summary:
      "Check that the encryption keys on the monitors unlock this node's OSDs, and restore any key that the monitors have lost",
    reply: diskKeysReply,
  },
} as const satisfies Record<string, Endpoint>;
