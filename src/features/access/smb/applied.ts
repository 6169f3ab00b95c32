import type { CallsMembers, KnowsMembers } from "#node/member/member-roles.ts";
import { readFrom } from "#node/member-job.ts";
import { placedOn, specOf } from "#node/services/placed-report.ts";
import { waitUntil } from "#process/wait-until.ts";
import { smbEndpoints } from "./contract.ts";
import { smbKind } from "./kind.ts";
import { desiredDigest, desiredOf, type ServedShare, shareDigest } from "./served.ts";

const timeoutMs = 10_000;
const requestTimeoutMs = 3_000;

/**
 * `applying`: the gateway has not loaded a change of this share yet. `missing`: the gateway does not serve the share, and
 * has failed to load it. `unknown`: the gateway's host did not answer.
 */
export type LoadState = "current" | "applying" | "missing" | "unknown";

interface Loaded {
  /** Whether the gateway confirms all shares and accounts that this member knows. True if the gateway is disabled. */
  readonly isCurrent: boolean;
  /** True if the gateway runs version 0.4.0, which ends no session after a change of password. */
  readonly keepsSessions?: boolean;
  readonly stateOf: (share: ServedShare) => LoadState;
}

/** Asks the gateway's host which settings the gateway has loaded. */
export async function readLoaded(cluster: KnowsMembers & CallsMembers, signal: AbortSignal): Promise<Loaded> {
  const [host] = placedOn(cluster, smbKind).find(([, deployed]) => deployed !== undefined) ?? [];
  // During a move, the previous gateway may still serve its clients, because only its successor fences it.
  if (host === undefined) return { isCurrent: specOf(cluster, smbKind) === null, stateOf: () => "current" };
  const context = { deadlineMs: requestTimeoutMs, signal };
  const reply = await readFrom(cluster, host.id, "smbApplied", context).catch(() => null);
  const loaded = smbEndpoints.smbApplied.reply.safeParse(reply).data;
  if (loaded === undefined) return { isCurrent: false, stateOf: () => "unknown" };
  const { services, nodes } = cluster.document.view();
  const isCurrent = loaded.digest === desiredDigest(desiredOf(services));
  const stateOf = (share: ServedShare): LoadState => {
    const own = loaded.shares.find(({ name }) => name === share.name);
    if (isCurrent || own?.digest === shareDigest(share)) return "current";
    return own === undefined && nodes[host.id]?.shareUpdateError !== undefined ? "missing" : "applying";
  };
  return { isCurrent, keepsSessions: !loaded.ends_sessions, stateOf };
}

/** Why the gateway lets nobody write; undefined if each share's own settings decide. */
export function readOnlyReason(cluster: KnowsMembers): string | undefined {
  const [host] = placedOn(cluster, smbKind).find(([, deployed]) => deployed !== undefined) ?? [];
  if (host === undefined || !cluster.document.view().nodes[host.id]?.sharesReadOnly) return undefined;
  return `read-only until Samba on ${host.name} is updated`;
}

/** Waits until the gateway confirms the current shares and accounts. Returns null if it has not done so in time. */
export function untilLoaded(
  cluster: KnowsMembers & CallsMembers,
  signal: AbortSignal,
): Promise<Loaded | null> {
  const check = async (): Promise<Loaded | undefined> => {
    const loaded = await readLoaded(cluster, signal);
    return loaded.isCurrent ? loaded : undefined;
  };
  const wait = { deadlineMs: timeoutMs, intervalMs: 200, signal };
  return waitUntil("the SMB gateway to apply a change", check, wait).catch(() => null);
}

/** Whether the gateway confirms the current shares and accounts in time. */
export async function untilApplied(
  cluster: KnowsMembers & CallsMembers,
  signal: AbortSignal,
): Promise<boolean> {
  return (await untilLoaded(cluster, signal)) !== null;
}
