import { openFiles } from "../../../../api/contract/services.ts";
import type { CallsMembers, KnowsMembers, KnowsServices } from "../../../../node/member/member-roles.ts";
import { askMember } from "../../../../node/member-job.ts";
import { placedOn } from "../../../../node/services/placed-report.ts";

const requestTimeoutMs = 25_000;

/** The files below a share's directory that clients have open for writing. Throws if a gateway cannot be asked. */
export async function filesOpenForWriting(
  cluster: KnowsMembers & KnowsServices & CallsMembers,
  directory: string,
  signal: AbortSignal,
): Promise<string[]> {
  const files: string[] = [];
  for (const kind of cluster.deps.cephNode.kinds.services) {
    if (kind.openFilesRoute === undefined) continue;
    const [host] = placedOn(cluster, kind).find(([, deployed]) => deployed !== undefined) ?? [];
    if (host === undefined) continue;
    const request = { method: "GET", path: kind.openFilesRoute.path, body: null } as const;
    const reply = await askMember(cluster, host.id, request, { deadlineMs: requestTimeoutMs, signal });
    files.push(...openFiles.parse(reply).flatMap((open) => (open.directory === directory ? open.file : [])));
  }
  return files;
}
