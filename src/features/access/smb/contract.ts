import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { openFiles, placedReport, port } from "#api/contract/services.ts";
import { nodeReference, type Shape, time } from "#api/contract/shape.ts";

const enableSmbRequest = z.strictObject({
  target: nodeReference
    .optional()
    .describe(
      "member that always runs the gateway (default: the member that holds the virtual IP, or any member if there is no virtual IP)",
    ),
  port: port
    .optional()
    .describe("port that the gateway listens on (default: the current port, or 445 if none is set)"),
  encrypt: z
    .boolean()
    .optional()
    .describe(
      "encrypt for every client that supports it (default: unchanged, and on for a new gateway). Without `target`, this keeps the gateway's placement",
    ),
});
export type EnableSmbRequest = Shape<typeof enableSmbRequest>;

/** Samba's records of open files. `format` names the series of Samba and the architecture. */
export const sambaRecords = z.object({ format: z.string(), data: z.string() });
export type SambaRecords = Shape<typeof sambaRecords>;

export const changeSearch = z.strictObject({
  text: z
    .string()
    .max(255)
    .describe("words that the old or new path contains, of which at least one is in the name"),
  share: z
    .string()
    .max(255)
    .default("*")
    .describe("the name of a share, in which a trailing * is a wildcard"),
  files: z
    .array(z.strictObject({ share: z.string(), path: z.string(), seen_at: time.nullable() }))
    .max(200)
    .default([])
    .describe("files whose folders match too, if they were deleted or renamed after `seen_at`"),
});
export type ChangeSearch = Shape<typeof changeSearch>;

const fileChange = z.object({
  share: z.string(),
  path: z.string(),
  action: z.enum(["deleted", "renamed"]).describe("a move into the recycle bin is a deletion"),
  to: z.string().nullable().describe("the new path; null for a deletion, or if `path` has both paths"),
  user: z.string(),
  computer: z.string().describe("the name that the client has given itself"),
  address: z.string(),
  at: time,
});
export type FileChange = Shape<typeof fileChange>;
const foundChanges = z.object({
  changes: z.array(fileChange).describe("newest first"),
  since: time.nullable().describe("when the record begins; null if there is no record"),
  gaps: z.array(z.string()).describe("sentences that say which changes may be missing, and why"),
});
export type FoundChanges = Shape<typeof foundChanges>;

export const smbEndpoints = {
  smb: {
    summary: "The configured SMB gateway, and where it runs",
    reply: placedReport,
  },
  enableSmb: {
    summary:
      "Enable the SMB gateway, and wait until it accepts clients. The job's result is a PlacedReport object",
    body: enableSmbRequest,
    result: placedReport,
  },
  disableSmb: {
    summary: "Stop the SMB gateway, and wait until it has stopped. The job's result is a PlacedReport object",
    result: placedReport,
  },
  smbOpenFiles: {
    summary: "The files that clients of this node's SMB gateway have open for writing",
    reply: openFiles,
  },
  smbEndangeredFiles: {
    summary:
      "The files that are open for writing, and whose handles a planned move of this node's SMB gateway would end",
    reply: openFiles,
  },
  smbReadOnly: {
    summary: "Used between members: return whether this node's Samba may serve shares only for reading",
    reply: z.object({ read_only: z.boolean() }),
  },
  smbRecordFormat: {
    summary: "Used between members: return the format in which this node's Samba records open files",
    reply: z.object({ format: z.string().nullable() }),
  },
  takeSmbRecords: {
    summary:
      "Used between members: hand over the records of open files that this node's stopped SMB gateway has left",
    reply: z.object({ records: sambaRecords.nullable() }),
  },
  findSmbChanges: {
    summary: "Search for who deleted or renamed files by SMB; the job's result: {changes, since, gaps}",
    body: changeSearch,
    result: foundChanges,
  },
  deliverSmbChanges: {
    summary: "Used between members: store the deletions and renames that this node's SMB gateway has logged",
    reply: z.object({}),
  },
  smbApplied: {
    summary:
      "Used between members: return a checksum of the shares and users that this node's SMB gateway has loaded",
    reply: z.object({
      digest: z.string().nullable(),
      shares: z
        .array(z.object({ name: z.string(), digest: z.string() }))
        .describe("a checksum of each loaded share"),
      ends_sessions: z
        .boolean()
        .optional()
        .describe("whether loading a new password ends the user's sessions; absent from 0.4.0"),
    }),
  },
} as const satisfies Record<string, Endpoint>;
