import type { CallsMembers, KnowsMembers } from "../../../node/member/member-roles.ts";
import { readFrom } from "../../../node/member-job.ts";
import { placedOn } from "../../../node/services/placed-report.ts";
import { waitUntil } from "../../../process/wait-until.ts";
import { smbEndpoints } from "./contract.ts";
import { smbKind } from "./kind.ts";
import { desiredDigest, desiredOf } from "./served.ts";

const timeoutMs = 10_000;
const requestTimeoutMs = 3_000;

/** Whether the gateway confirms the shares and accounts that this member knows. True if there is no gateway. */
export async function isApplied(cluster: KnowsMembers & CallsMembers, signal: AbortSignal): Promise<boolean> {
  const [host] = placedOn(cluster, smbKind).find(([, deployed]) => deployed !== undefined) ?? [];
  if (host === undefined) return true;
  const context = { deadlineMs: requestTimeoutMs, signal };
  const reply = await readFrom(cluster, host.id, "smbApplied", context).catch(() => null);
  const digest = smbEndpoints.smbApplied.reply.safeParse(reply).data?.digest;
  return digest === desiredDigest(desiredOf(cluster.document.view().services));
}

/** Waits for `isApplied`. Returns false if the gateway has not confirmed the change in time. */
export function untilApplied(cluster: KnowsMembers & CallsMembers, signal: AbortSignal): Promise<boolean> {
  const check = async (): Promise<true | undefined> => (await isApplied(cluster, signal)) || undefined;
  const wait = { deadlineMs: timeoutMs, intervalMs: 200, signal };
  return waitUntil("the SMB gateway to apply a change", check, wait).catch(() => false);
}
