import { waitUntil } from "../../ceph/daemons/wait-until.ts";
import type { CallsMembers, KnowsMembers } from "../../node/member/member-roles.ts";
import { readFrom } from "../../node/member-job.ts";
import { placedOn } from "../../node/services/placed-report.ts";
import { smbEndpoints } from "./contract.ts";
import { smbKind } from "./kind.ts";
import { routes } from "./routes.ts";
import { desiredDigest, desiredOf } from "./served.ts";

const timeoutMs = 10_000;
const requestTimeoutMs = 3_000;

/**
 * Waits until the gateway has applied the shares and accounts that this member knows.
 * @returns false if the gateway has not confirmed them in time, and true if there is no gateway
 */
export function untilApplied(cluster: KnowsMembers & CallsMembers, signal: AbortSignal): Promise<boolean> {
  const isApplied = async (): Promise<true | undefined> => {
    const [host] = placedOn(cluster, smbKind).find(([, deployed]) => deployed !== undefined) ?? [];
    if (host === undefined) return true;
    const context = { deadlineMs: requestTimeoutMs, signal };
    const reply = await readFrom(cluster, host.id, routes.smbApplied.path, context).catch(() => null);
    const digest = smbEndpoints.smbApplied.reply.safeParse(reply).data?.digest;
    return digest === desiredDigest(desiredOf(cluster.document.view().services)) || undefined;
  };
  const wait = { deadlineMs: timeoutMs, intervalMs: 200, signal };
  return waitUntil("the SMB gateway to apply a change", isApplied, wait).catch(() => false);
}
