import type { CallsMembers, KnowsMembers } from "../../../node/member/member-roles.ts";
import { readFrom } from "../../../node/member-job.ts";
import { placedOn } from "../../../node/services/placed-report.ts";
import { smbEndpoints } from "./contract.ts";
import { smbKind } from "./kind.ts";
import { routes } from "./routes.ts";

const requestTimeoutMs = 25_000;

/** The files below a share's directory that SMB clients have open for writing. Throws if the gateway cannot be asked. */
export async function filesOpenForWriting(
  cluster: KnowsMembers & CallsMembers,
  directory: string,
  signal: AbortSignal,
): Promise<string[]> {
  const [host] = placedOn(cluster, smbKind).find(([, deployed]) => deployed !== undefined) ?? [];
  if (host === undefined) return [];
  const reply = await readFrom(cluster, host.id, routes.smbOpenFiles.path, {
    deadlineMs: requestTimeoutMs,
    signal,
  });
  return smbEndpoints.smbOpenFiles.reply
    .parse(reply)
    .flatMap((open) => (open.directory === directory ? open.file : []));
}
