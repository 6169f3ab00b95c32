import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { admission, admissionMode, founder, meshStatus, selfStatus } from "#api/contract/mesh-status.ts";
import { name, nodeReference, type Shape, unchangedFlag } from "#api/contract/shape.ts";

const approveRequest = z
  .strictObject({ nodes: z.array(nodeReference).max(1000).default([]), all: z.boolean().default(false) })
  .refine((request) => request.all !== request.nodes.length > 0, {
    error: "specify either `nodes` or `all`",
  });
/** Nodes whose approval or refusal was recorded. */
const namedNodes = z.array(z.object({ id: z.string(), name, fingerprint: z.string() }));
export type NamedNodes = Shape<typeof namedNodes>;

const tenYears = 10 * 366 * 86_400;
/** `auto` ends after `forSeconds` (default 24 h), or never with `forever`; the other modes have no end. */
const admissionRequest = z
  .strictObject({
    mode: admissionMode,
    forSeconds: z.int().min(1).max(tenYears).optional(),
    forever: z.boolean().optional(),
  })
  .refine((request) => !(request.forSeconds !== undefined && request.forever), {
    error: "forSeconds and forever cannot be used together",
  })
  .refine((request) => request.mode === "auto" || (request.forSeconds === undefined && !request.forever), {
    error: "forSeconds and forever require mode auto",
  });

/** The words of this node with each cluster that could claim it, or with its own. */
const fingerprintReport = z.object({
  id: z.string(),
  name,
  fingerprints: z.array(z.object({ cluster: z.object({ id: z.string(), name }), words: z.string() })),
});
export type FingerprintReport = Shape<typeof fingerprintReport>;

/** Open the window; `cluster` (id, or name if unique) says whose claim to take. */
const joinRequest = z.strictObject({ cluster: name.optional() });
/** A lobby that is greeted by unicast, where no multicast goes. */
const staticPeer = z.object({ address: z.string(), port: z.int() });
export type StaticPeerReply = Shape<typeof staticPeer>;
const staticPeerRequest = z.strictObject({
  address: z.string().min(2).max(80).describe("ADDRESS, ADDRESS:PORT or [ADDRESS]:PORT"),
});

export const settings = z.record(z.string(), z.string());
export type Settings = Shape<typeof settings>;
export const setting = z.object({ key: z.string(), value: z.string() });
const settingParams = z.strictObject({
  key: z
    .string()
    .regex(
      /^[a-z][a-z0-9_.-]{0,127}$/,
      "use only lowercase letters, digits, '.', '_' and '-', for example grace.service",
    ),
});

export const meshEndpoints = {
  mesh: {
    summary:
      "The state of the cluster and of this node, with the leader, the members, the pending nodes and any conflicts",
    reply: meshStatus,
  },
  staticPeers: {
    summary: "Addresses that this node contacts by unicast for discovery",
    reply: z.array(staticPeer),
  },
  addStaticPeer: {
    summary: "Add an address for unicast discovery, for networks without multicast",
    body: staticPeerRequest,
    reply: z.array(staticPeer),
  },
  removeStaticPeer: {
    summary: "Remove an address from unicast discovery",
    body: staticPeerRequest,
    reply: z.array(staticPeer),
  },
  approve: {
    summary: "Approve pending nodes",
    body: approveRequest,
    reply: namedNodes,
  },
  deny: {
    summary:
      "Reject a pending node; if another member approves the node at the same time, the rejection takes precedence",
    body: z.strictObject({ node: nodeReference }),
    reply: namedNodes,
  },
  admission: {
    summary: "How the cluster admits new nodes",
    reply: admission,
  },
  setAdmission: {
    summary: "Set how the cluster admits new nodes",
    body: admissionRequest,
    reply: admission.extend({ unchanged: unchangedFlag }),
  },
  founding: {
    summary:
      "The machines that the owner should confirm before the cluster's first data; null if there is nothing to confirm",
    reply: z.object({ founders: z.array(founder).nullable() }),
  },
  endFounding: {
    summary:
      "End the founding period, so that new nodes need approval or a token. Every request that stores data or a secret does this too.",
    body: z.strictObject({
      confirmed: z
        .array(z.string().max(128))
        .max(2048)
        .default([])
        .describe("IDs of the machines that are the owner's"),
    }),
    reply: z.object({ founders: z.array(founder), areConfirmed: z.boolean() }),
  },
  settleFounding: {
    summary:
      "Used between members: the leader ends the founding period, and abandons unfinished automatic admissions",
    body: z.strictObject({}),
    reply: z.object({}),
  },
  fingerprint: {
    summary: "The fingerprint words that both the node and the cluster display",
    reply: fingerprintReport,
  },
  join: {
    summary:
      "Allow any cluster, or one named cluster, to admit this node (open its join window). On a member, record that its cluster is chosen",
    body: joinRequest,
    reply: selfStatus,
  },
  release: {
    summary: "Abandon this node's unfinished attempt to join a cluster",
    body: z.strictObject({}),
    reply: selfStatus,
  },
  settings: {
    summary: "All settings of the cluster",
    reply: settings,
  },
  setting: {
    summary: "One setting",
    params: settingParams,
    reply: setting,
  },
  setSetting: {
    summary: "Change a setting",
    params: settingParams,
    body: z.strictObject({ value: z.string().max(4096) }),
    reply: setting,
  },
  resetSetting: {
    summary: "Reset a setting to its default",
    params: settingParams,
    reply: settings,
  },
} as const satisfies Record<string, Endpoint>;
