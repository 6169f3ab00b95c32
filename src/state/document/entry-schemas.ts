import { z } from "zod";
import { isPeerId, type PeerId } from "#ids/ids.ts";
import { label } from "#ids/label.ts";

/** The maximum length of an entry in characters. All facts of one node form one entry. */
export const maxEntryLength = 64 * 1024;
/** The maximum number of entries of each kind that are read. */
export const maxEntries = 2048;
/** The same limit for the features' entries. Each share has several of them, and each user has one. */
export const maxServiceEntries = 16_384;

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

export const admissionRequest = z.object({
  mode: z.enum(["auto", "approve", "closed"]),
  /**
   * An RFC 3339 time whose meaning depends on `mode`.
   * - With `auto`, this is the time at which the mode changes to `approve`. Null means that the mode never changes.
   * - With `approve`, this is the time at which an earlier period of `auto` ended. Only the leader sets such a time, in
   *   a request that it writes to record that end.
   */
  until: time.nullable(),
  /** Marks an `auto` that the owner has asked for. An `auto` with an end time and no mark is the founding period. */
  isChosen: z.literal(true).optional(),
  /** When the request was made, and on which member. */
  at: time,
  by: peer,
});

export const approvalSchema = z.object({
  verdict: z.enum(["approve", "deny"]),
  /** RFC 3339. */
  at: time,
  by: peer,
});

export const tokenId = z.string().regex(/^[0-9a-f]{16}$/);
export const joinToken = z.object({
  /** The name that the joining node gets, unless `keepsName` is set. */
  name: labelValue,
  /** Set for the token of a pasted line, whose `name` only identifies the token. */
  keepsName: z.literal(true).optional(),
  /** SHA-256 of the secret, in hexadecimal. */
  hash: z.string().regex(/^[0-9a-f]{64}$/),
  /**
   * The public key, in base64, that verifies proofs of the token. Absent from tokens created by build b3edead.
   */
  key: z.string().max(64).optional(),
  /** RFC 3339. */
  expiresAt: time,
  at: time,
  by: peer,
  /** The node that first presented the token, and when. Null while the token is unused. */
  used: z.object({ peer, at: time }).nullable(),
});

export const osdUuid = z.uuid();
export const osdRemoval = z.object({
  osd: z.int().min(0),
  /**
   * When the OSD may be removed.
   * - `drain`: once no data depends on the OSD.
   * - `fewer-copies`: as soon as all data stays available without the OSD.
   * - `now`: immediately, even if the OSD holds the only copy of some data.
   * - `replace`: once all other replicas of the OSD's data are complete. The OSD's number is kept for the replacement.
   * - `replace-now`: like `replace`, but immediately.
   */
  mode: z.enum(["drain", "fewer-copies", "now", "replace", "replace-now"]),
  /** RFC 3339. */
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
