import { z } from "zod";
import type { Endpoint } from "../../../api/contract/endpoint.ts";
import { openFiles, placedReport, port } from "../../../api/contract/services.ts";
import { nodeReference, type Shape } from "../../../api/contract/shape.ts";

const enableSmbRequest = z.strictObject({
  target: nodeReference
    .optional()
    .describe(
      "member that always runs the gateway (default: the member that holds the virtual IP, or any member if there is no virtual IP)",
    ),
  port: port
    .optional()
    .describe("port that the gateway listens on (default: the current port, or 445 if none is set)"),
});
export type EnableSmbRequest = Shape<typeof enableSmbRequest>;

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
  smbApplied: {
    summary:
      "Used between members: return a checksum of the shares and users that this node's SMB gateway has loaded",
    reply: z.object({ digest: z.string().nullable() }),
  },
} as const satisfies Record<string, Endpoint>;
