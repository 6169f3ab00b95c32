import { z } from "zod";
import { isPeerId, type PeerId } from "../../ids/ids.ts";
import { label } from "../../ids/label.ts";
import type { AdmissionRequest } from "./admission-policy.ts";
import type { Approval } from "./approval-policy.ts";
import type { JoinToken, OsdRemoval } from "./cluster-document.ts";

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

/** Describes the first validation error in one line. */
export function firstIssue(error: z.ZodError): string {
  const issue = error.issues[0];
  if (issue === undefined) return "invalid";
  const path = issue.path.map(String).join(".");
  return `${path === "" ? "" : `${path}: `}${issue.message}`.slice(0, 200);
}
