import { z } from "zod";
import { ipAddress } from "../../ids/address.ts";
import { isPeerId, type PeerId } from "../../ids/ids.ts";
import type { Json } from "../../ids/json.ts";
import { label } from "../../ids/label.ts";
import type { AdmissionRequest } from "./admission-policy.ts";
import type { Approval } from "./approval-policy.ts";
import type { JoinToken, NodeFacts, OsdRemoval } from "./cluster-document.ts";

/** The maximum length of an entry in characters. All facts of one node form one entry. */
export const maxEntryLength = 64 * 1024;
/** The maximum number of entries of each kind that are read. */
export const maxEntries = 2048;

export const settingName = z
  .string()
  .regex(
    /^[a-z][a-z0-9._-]{0,95}$/,
    "must be at most 96 lowercase letters, digits, '.', '_' or '-', and must start with a letter",
  );
export const settingValue = z.string().max(4096);
export const serviceName = z.string().regex(/^[a-z][a-z0-9._-]{0,95}$/);
export const labelValue = label;

const time = z.iso.datetime({ offset: true });
const peer = z.custom<PeerId>(isPeerId, "not a PeerId");
const json = z.custom<Json>((value) => value !== undefined, "missing");

export const admissionRequest: z.ZodType<AdmissionRequest> = z.object({
  mode: z.enum(["auto", "approve", "closed"]),
  until: time.nullable(),
  at: time,
  by: peer,
});

export const approvalSchema: z.ZodType<Approval> = z.object({
  verdict: z.enum(["approve", "deny"]),
  at: time,
  by: peer,
});

export const tokenId = z.string().regex(/^[0-9a-f]{16}$/);
export const joinToken: z.ZodType<JoinToken> = z.object({
  name: labelValue,
  hash: z.string().regex(/^[0-9a-f]{64}$/),
  key: z.string().max(64).optional(),
  expiresAt: time,
  at: time,
  by: peer,
  used: z.object({ peer, at: time }).nullable(),
});

export const osdUuid = z.uuid();
export const osdRemoval: z.ZodType<OsdRemoval> = z.object({
  osd: z.int().min(0),
  mode: z.enum(["drain", "fewer-copies", "now", "replace", "replace-now"]),
  at: time,
  by: peer,
});

const port = z.int().min(0).max(65535);
const version = z.string().max(128);

/** The maximum lengths of the lists in a node's facts. */
export const factLimits = {
  addresses: 64,
  osds: 512,
  services: 128,
  exits: 16,
  unreached: 32,
  missingExports: 4,
  cephLinks: 4,
  virtualIps: 4,
  notAnswering: 16,
  devicesOfOsd: 8,
  otherDisks: 16,
  foundDisks: 4,
  /** The maximum length of a failed probe's description, in characters. */
  probeProblem: 500,
  voterChangeError: 300,
  memoryGroups: 64,
} as const;

const osdDevice = z.object({
  role: z.enum(["data", "db", "wal"]),
  name: z.string().max(128),
  model: z.string().max(128),
  serial: z.string().max(128),
  bytes: z.number(),
  signs: z.array(z.string().max(200)).max(8).optional(),
  hasSmart: z.boolean().optional(),
  isHung: z.boolean().optional(),
});
const otherDisk = osdDevice.omit({ role: true, isHung: true }).required();

const byteCount = z.number().min(0);
const memoryFacts = z.object({
  totalBytes: byteCount,
  limitedByCgroup: z.boolean(),
  budgetBytes: byteCount,
  plannedBytes: byteCount,
  minimumBytes: byteCount,
  recommendedBytes: byteCount,
  daemons: z
    .array(
      z.object({
        type: z.string().max(128),
        count: z.int().min(1).max(10_000),
        bytes: byteCount,
        source: z.string().max(32),
      }),
    )
    .max(factLimits.memoryGroups),
});

/** Unknown fields are preserved, because a later version may report more facts. */
export const nodeFacts: z.ZodType<NodeFacts> = z.looseObject({
  name: z.string().min(1).max(253),
  addresses: z.array(ipAddress).max(factLimits.addresses),
  meshPort: port,
  lobbyPort: port,
  version,
  build: version.optional(),
  cephVersion: version,
  etcdVersion: version,
  disks: json,
  updatedAt: time,
  osds: z
    .array(
      z.object({
        osd: z.int().min(0),
        path: z.string().max(512),
        uuid: z.string().max(64),
        state: z.string().max(32).optional(),
        reason: z.string().max(1000).optional(),
        fault: z.string().max(32).optional(),
        encrypted: z.boolean().optional(),
        unencrypted: z
          .array(z.enum(["wal", "db"]))
          .max(2)
          .optional(),
        enlarged: z
          .object({ storeBytes: z.number().min(0), addedBytes: z.number().min(0), refused: z.boolean() })
          .optional(),
        devices: z.array(osdDevice).max(factLimits.devicesOfOsd).optional(),
      }),
    )
    .max(factLimits.osds),
  otherDisks: z.array(otherDisk).max(factLimits.otherDisks).optional(),
  foundDisks: z
    .array(
      z.object({
        member: z.string().max(128),
        osds: z.array(z.int().min(0)).max(factLimits.osds),
        wasSeenOnline: z.boolean(),
      }),
    )
    .max(factLimits.foundDisks)
    .optional(),
  services: z.array(z.string().max(128)).max(factLimits.services),
  failing: z.array(z.string().max(128)).max(factLimits.services).optional(),
  exits: z
    .array(
      z.object({
        kind: z.string().max(128),
        osd: z.int().optional(),
        error: z.string().max(1000).nullable(),
      }),
    )
    .max(factLimits.exits)
    .optional(),
  killed: z.array(z.string().max(128)).max(factLimits.exits).optional(),
  missingExports: z.array(z.string().max(1024)).max(factLimits.missingExports).optional(),
  shareUpdateError: z.string().max(500).optional(),
  reachedShareLimit: z.int().positive().optional(),
  gatewayObstacle: z.string().max(500).optional(),
  unreached: z.array(z.string().max(128)).max(factLimits.unreached).optional(),
  notAnswering: z
    .array(
      z.object({
        service: z.string().max(128),
        problem: z.string().max(factLimits.probeProblem),
        lastError: z.string().max(500).nullable(),
      }),
    )
    .max(factLimits.notAnswering)
    .optional(),
  format: z.int().min(1).optional(),
  namesMemory: z.boolean().optional(),
  knowsOrigin: z.boolean().optional(),
  serviceKinds: z.array(z.string().max(128)).max(factLimits.services).optional(),
  announcesName: z.boolean().optional(),
  separatesClientLists: z.boolean().optional(),
  cephLinks: z
    .array(
      z.object({
        interface: z.string().max(32),
        address: ipAddress,
        outage: z.string().max(32).optional(),
        wireless: z.boolean().optional(),
      }),
    )
    .max(factLimits.cephLinks)
    .optional(),
  slowLinks: z
    .array(z.object({ interface: z.string().max(32), megabits: z.number() }))
    .max(factLimits.cephLinks)
    .optional(),
  pendingReboot: z.object({ reason: z.string().max(300), since: time }).optional(),
  virtualIps: z
    .array(z.object({ address: ipAddress, since: time }))
    .max(factLimits.virtualIps)
    .optional(),
  rollback: z
    .object({
      osdMaps: z.object({ osdEpoch: z.int().min(0) }).optional(),
      journalGeneration: z.int().min(1).optional(),
    })
    .optional(),
  etcd: z.object({ damaged: z.array(z.string().max(200)).max(5), keyLost: z.boolean() }).optional(),
  stuckVoterChange: z
    .object({
      handle: z.string().max(253),
      isRemoval: z.boolean(),
      error: z.string().max(factLimits.voterChangeError),
    })
    .optional(),
  memory: memoryFacts.optional(),
  leftOut: z.record(z.string().max(32), z.int().min(1)).optional(),
});

/** Describes the first validation error in one line. */
export function firstIssue(error: z.ZodError): string {
  const issue = error.issues[0];
  if (issue === undefined) return "invalid";
  const path = issue.path.map(String).join(".");
  return `${path === "" ? "" : `${path}: `}${issue.message}`.slice(0, 200);
}
