import { z } from "zod";
import type { Endpoint } from "../../api/contract/endpoint.ts";
import { flag, name, type Shape, text } from "../../api/contract/shape.ts";

export const restartParams = z.strictObject({
  service: z.enum(["mon", "mgr", "mds", "rgw", "rbd-mirror", "cephfs-mirror", "nfs"]),
});
/** A monitor has the key that all monitors have. */
const rekeyParams = z.strictObject({ service: restartParams.shape.service.exclude(["mon"]) });
export const restartInTurnRequest = z.strictObject({
  service: z.enum([...restartParams.shape.service.options, "osd"]),
});
const restartRequest = z.strictObject({});

/** What a node's disk has now, which its running daemons need not be. */
export const installedPrograms = z.object({
  /** First line of `ceph-mon --version`; empty where it is not installed. */
  ceph: text,
  pending_ceph: text
    .default("")
    .describe(
      "version line of an installed newer Ceph release that waits for `cluster upgrade run`, or empty",
    ),
  outdated_units: z
    .array(z.string())
    .default([])
    .describe("running daemons, such as `osd.3`, whose binaries are from an earlier package"),
  etcd: z.string(),
  product: z.string(),
  /** Of the NFS gateway, which Ceph does not list; null where none runs. */
  nfs: z
    .object({
      installed: text,
      replaced: z.boolean().describe("the running one was started before what is installed was put there"),
    })
    .nullable()
    .default(null),
  missing_packages: z
    .array(z.string())
    .default([])
    .describe("Debian's packages that it lacks for services which may be enabled"),
});
export type InstalledPrograms = Shape<typeof installedPrograms>;

export const upgradeRequest = z.strictObject({
  all: flag("restart every daemon, also those that run what is installed"),
  force: flag("go on where data is not served meanwhile, or not whole; default: wait, then fail"),
  shut_out: flag(
    "give clients outside the cluster that have a key of the older kind another one: the former ones stop working",
  ),
});

const upgradeStep = z.object({
  daemon: z.string().describe("`mon.n1`, `osd.3`"),
  node: name,
  running: text.describe("version that runs"),
  installed: text.describe("version that its node has installed"),
});
export const upgradePlan = z.object({
  /** In the order in which they are restarted. */
  steps: z.array(upgradeStep),
  nodes: z.array(
    z.object({
      node: name,
      ceph: text,
      product: z.string(),
      /** Why it is left out; empty when it is not. */
      problem: text,
    }),
  ),
  /** Release that all OSDs will run and older ones can no longer join; null: stays as it is. */
  release: z.string().nullable(),
  /** Keys of the cluster's own that are replaced by ones of the newer kind; their daemons restart for it. */
  older_keys: z.int().default(0),
  /** Clients outside the cluster with a key of the older kind: it goes on to open until they are shut out. */
  older_clients: z.array(text).default([]),
  warnings: z.array(text),
});
export type UpgradePlan = Shape<typeof upgradePlan>;

/** Result of the job. */
const upgradeReply = z.object({
  restarted: z.array(z.string()),
  release: z.string().nullable(),
  /** Who got a key of the newer kind. */
  renewed: z.array(text).default([]),
  /** Clients outside the cluster that have a key of the older kind still. */
  older_clients: z.array(text).default([]),
  warnings: z.array(text),
});
export type UpgradeReply = Shape<typeof upgradeReply>;

export const rotationRequest = upgradeRequest.pick({ force: true });
/** Result of the job. */
export interface RotationReply {
  readonly renewed: readonly string[];
  /** Who keeps its key: clients outside the cluster, and daemons that `force` left out. */
  readonly left: readonly string[];
  readonly warnings: readonly string[];
}

export const upgradeEndpoints = {
  programs: {
    summary: "What this node has installed now, which its running daemons need not be",
    reply: installedPrograms,
  },
  planUpgrade: {
    summary:
      "Which of Ceph's daemons do not run what their node has installed, in the order of their restarts",
    query: z.strictObject({
      all: z.stringbool().default(false).describe("as if every daemon were to be restarted"),
    }),
    reply: upgradePlan,
  },
  upgrade: {
    summary:
      "Restart them one after the other, while all data stays served; the job's result is an UpgradeReply",
    body: upgradeRequest,
  },
  restartInTurn: {
    summary: "Restart all daemons of a service one after the other, while all data stays served",
    body: restartInTurnRequest,
  },
  rotateKeys: {
    summary:
      "Replace the Ceph keys of all daemons in turn, then client.admin and mon.; the job's result: {renewed, left, warnings}",
    body: rotationRequest,
  },
  rekeyService: {
    summary:
      "Give one of this node's daemons another key to Ceph, and restart it; the job ends when it serves",
    params: rekeyParams,
    body: restartRequest,
  },
  restartIngress: {
    summary:
      "Restart this node's haproxy and keepalived; another ingress takes over the virtual IP meanwhile",
    body: restartRequest,
  },
  restartService: {
    summary:
      "Restart this node's monitor, manager, metadata server, gateway or mirror; the job ends when it serves, of an NFS gateway when its clients have claimed their locks",
    params: restartParams,
    body: restartRequest,
  },
} as const satisfies Record<string, Endpoint>;
