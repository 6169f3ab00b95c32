import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, name, type Shape, text } from "#api/contract/shape.ts";
import { disconnectClients } from "#features/cluster/config/contract.ts";
import { singleRestartRequest } from "#features/cluster/permits/contract.ts";
import { installedPrograms } from "#features/cluster/restarts/installed-programs.ts";
import { osdParams } from "#features/storage/disks/contract.ts";

/** The daemons that connect to Ceph. */
const cephDaemon = z.enum(["mon", "mgr", "mds", "rgw", "rbd-mirror", "cephfs-mirror", "nfs", "smb"]);
export const restartParams = z.strictObject({ service: z.enum([...cephDaemon.options, "ingress"]) });
/** All monitors share one key, which `cluster rotate-keys` replaces. */
const rekeyParams = z.strictObject({ service: cephDaemon.exclude(["mon"]) });
export const restartInTurnRequest = z.strictObject({ service: z.enum([...cephDaemon.options, "osd"]) });
export const trialRequest = singleRestartRequest.extend({
  type: z
    .string()
    .regex(/^[a-z-]{1,30}$/, "a type of daemon, such as osd")
    .describe("the daemon's type, such as `osd`"),
  id: z.string().min(1).max(100).describe("the OSD's number, or this node's handle"),
});
const restartRequest = z.strictObject({});

export const upgradeRequest = z.strictObject({
  all: flag("restart every daemon, even those that already run the installed version"),
  force: flag("continue even if data is degraded or becomes unavailable (default: wait, then fail)"),
  accept_downtime: flag(
    "restart an OSD even if data without a spare replica is unavailable meanwhile. Unlike `force`, this tolerates no fault",
  ),
  shut_out: flag(
    "also replace client keys of the older type (aes), except keys that you chose to keep or that are in use. The previous keys stop working",
  ),
  disconnect_clients: disconnectClients,
});

const upgradeStep = z.object({
  daemon: z.string().describe("`mon.n1`, `osd.3`"),
  node: name,
  running: text.describe("the running version"),
  installed: text.describe("the version installed on the daemon's node"),
});
export const upgradePlan = z.object({
  /** The steps in restart order. */
  steps: z.array(upgradeStep),
  nodes: z.array(
    z.object({
      node: name,
      ceph: text,
      running: z.array(text).optional().describe("the versions of the node's running Ceph daemons"),
      product: z.string(),
      /** Why the node is skipped; empty if it is not. */
      problem: text,
    }),
  ),
  /** The release that all OSDs will run, after which older OSDs can no longer join; null if that does not change. */
  release: z.string().nullable(),
  /** The number of the cluster's own keys that are replaced with the newer type. Their daemons restart for that. */
  older_keys: z.int().default(0),
  /** The external clients with a key of the older type. Those keys keep working until `shut_out` replaces them. */
  older_clients: z.array(text).default([]),
  warnings: z.array(text),
  blocked: text.nullable().optional().describe("why the upgrade would be refused"),
  interruption: text
    .nullable()
    .optional()
    .describe("why I/O would block during a restart; the upgrade then requires `force`"),
});
export type UpgradePlan = Shape<typeof upgradePlan>;

/** The result of the upgrade job. */
const upgradeReply = z.object({
  restarted: z.array(z.string()),
  release: z.string().nullable(),
  /** The Ceph users that got a key of the newer type. */
  renewed: z.array(text).default([]),
  /** The external clients that still have a key of the older type. */
  older_clients: z.array(text).default([]),
  /** The voters that start a new series of etcd after the job, because microcephd restarts only while no job runs. */
  etcd_restarts: z.array(text).optional(),
  warnings: z.array(text),
});
export type UpgradeReply = Shape<typeof upgradeReply>;

export const rotationRequest = upgradeRequest.pick({ force: true, disconnect_clients: true });
/** The result of the key rotation job. */
const rotationReply = z.object({
  renewed: z.array(z.string()),
  /** The Ceph users that keep their keys: external clients, and daemons that `force` skipped. */
  left: z.array(z.string()),
  /** The daemons among `left`, whose hosts were unreachable. The jobs of earlier versions did not store it. */
  skipped: z.array(z.string()).optional(),
  warnings: z.array(z.string()),
});
export type RotationReply = Shape<typeof rotationReply>;

export const upgradeEndpoints = {
  programs: {
    summary: "Show the versions installed on this node. Its daemons may still run earlier versions",
    reply: installedPrograms,
  },
  planUpgrade: {
    summary: "List the Ceph daemons that do not run the installed version, in restart order",
    query: z.strictObject({
      all: z.stringbool().default(false).describe("plan a restart of every daemon"),
    }),
    reply: upgradePlan,
  },
  checkUpgrade: {
    summary: "Check whether the cluster is whole enough for an update of this node",
    reply: z.object({ obstacles: z.array(text).describe("empty if this node can be updated now") }),
  },
  upgrade: {
    summary:
      "Restart outdated daemons one at a time while all data stays available. The job's result is an UpgradeReply object",
    body: upgradeRequest,
    result: upgradeReply,
  },
  restartInTurn: {
    summary: "Restart all daemons of a service one at a time while all data stays available",
    body: restartInTurnRequest,
    result: upgradeReply.pick({ restarted: true, warnings: true }),
  },
  tryDaemon: {
    summary:
      "Restart a daemon on this node from the runtime of an unfinished update, and return it to the active runtime if it does not work. The upgrade job calls this",
    body: trialRequest,
    result: z.object({}),
  },
  rotateKeys: {
    summary:
      "Replace the keys of all daemons one at a time, then those of client.admin and the monitors. The job's result is {renewed, left, warnings}",
    body: rotationRequest,
    result: rotationReply,
  },
  rekeyOsdLive: {
    summary:
      "Replace the CephX key of an OSD on this node without a restart. The job's result is {replaced}, which is false if the OSD does not support that",
    params: osdParams,
    body: restartRequest,
    result: z.object({ replaced: z.boolean() }),
  },
  rekeyService: {
    summary:
      "Replace the key of a daemon on this node and restart the daemon. The job ends when the daemon is serving",
    params: rekeyParams,
    body: restartRequest,
    result: z.object({ service: z.string() }),
  },
  restartService: {
    summary:
      "Restart this node's monitor, manager, metadata server, gateway, mirror or ingress. The job ends when the daemon is serving and, for NFS, when clients have reclaimed their locks",
    params: restartParams,
    body: singleRestartRequest,
    result: z.object({ service: z.string() }),
  },
} as const satisfies Record<string, Endpoint>;
