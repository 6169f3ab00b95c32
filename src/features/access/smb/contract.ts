import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { openFiles, placedReport, port } from "#api/contract/services.ts";
import { nodeReference, type Shape } from "#api/contract/shape.ts";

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
