// The leader measures quotas only after something was written, because a measurement itself writes to the disks
// (docs/design/shares.md#usage-and-quotas).

import { readPoolWrites } from "#ceph/command/pool-writes.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { hasGateway, isAdminBlocked } from "#features/access/s3/radosgw-admin.ts";
import { binSizeEntry } from "#features/storage/capacity/recycled-space.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { idOfShare, sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { specOf } from "#node/services/placed-report.ts";
import { formatFor } from "#version/formats.ts";
import { watchedQuota } from "./conditions.ts";
import { bucketFindingEntry, shareFindingEntry } from "./findings.ts";
import { measureBuckets, measureShares, removeOtherFindings } from "./measure.ts";

const intervalMs = 60_000;

/** Runs `check` on the leader, at most once a minute. While Ceph rests, it runs only until it returns true. */
function onLeader(
  member: MemberContext,
  failureMessage: string,
  createCheck: () => (signal: AbortSignal) => Promise<boolean>,
): Reconciler {
  const fresh = () => ({ check: createCheck(), isSettled: false, checkedAt: -Infinity });
  let state: ReturnType<typeof fresh> | null = null;
  const run = async (signal: AbortSignal): Promise<void> => {
    const { cephView, document, deps } = member;
    if (member.quorum.report().holder !== member.self || formatOf(member) < formatFor.quotaFindings)
      state = null;
    else if (cephView.answers && !document.refetching) {
      state ??= fresh();
      const current = state;
      current.isSettled &&= cephView.isResting;
      if (current.isSettled || deps.steadyNow() - current.checkedAt < intervalMs) return;
      current.checkedAt = deps.steadyNow();
      current.isSettled = await current.check(signal);
    }
  };
  return { triggers: [], failureMessage, run };
}

function shareCheck(member: MemberContext): (signal: AbortSignal) => Promise<boolean> {
  let last = { inputs: "", sizes: null as string | null, isStable: false };
  /** The writes to the metadata pools, counted one check after a measurement, whose session is among them. */
  let metadataWrites: number | null = null;
  return async (signal) => {
    const { document } = member;
    const shares = sharesOf(document.view().services).filter((share) => watchedQuota(share) !== null);
    removeOtherFindings(member, shareFindingEntry, shares.map(idOfShare));
    if (shares.length === 0) return true;
    const all = await fileSystemsOf(commandsOf(member), { signal });
    const used = all.filter(({ name }) => shares.some(({ fs }) => fs === name));
    const writesTo = await readPoolWrites(commandsOf(member), { signal });
    const { services } = document.view();
    const quotas = shares.map((one) => [
      one.path,
      one.quotaBytes,
      binSizeEntry.get(services, idOfShare(one)),
    ]);
    const inputs = JSON.stringify([quotas, writesTo(used.flatMap(({ data }) => data))]);
    // A deletion can change only metadata, because the recycle bin or a snapshot keeps the data.
    const metadata = writesTo(used.map((one) => one.metadata));
    metadataWrites ??= metadata;
    const mayHaveShrunk =
      metadata !== metadataWrites && shareFindingEntry.all(document.view().services).size > 0;
    if (inputs === last.inputs && last.isStable && !mayHaveShrunk) return true;
    const sizes = await measureShares(member, shares, signal);
    // Ceph's recursive sizes lag behind the writes, so the measurements go on until two agree.
    last = {
      inputs,
      sizes,
      isStable: sizes !== null && sizes === last.sizes && inputs === last.inputs && !mayHaveShrunk,
    };
    metadataWrites = null;
    return false;
  };
}

function bucketCheck(member: MemberContext): (signal: AbortSignal) => Promise<boolean> {
  let last: { readonly settings: number; readonly contents: number; readonly hasQuotas: boolean } | null =
    null;
  return async (signal) => {
    if (specOf(member, s3Kind) === null) removeOtherFindings(member, bucketFindingEntry, []);
    const { pools } = member.cephView.maps;
    if (!hasGateway(member) || isAdminBlocked(pools)) return true;
    const writesTo = await readPoolWrites(commandsOf(member), { signal });
    const named = (part: string): number[] =>
      pools.flatMap(({ id, name }) => (name.includes(part) ? id : []));
    const [settings, contents] = [writesTo(named(".rgw.meta")), writesTo(named(".buckets."))];
    if (last?.settings === settings && (last.contents === contents || !last.hasQuotas)) return true;
    const { hasQuotas, isComplete } = await measureBuckets(member, signal);
    last = isComplete ? { settings, contents, hasQuotas } : null;
    return isComplete;
  };
}

export function watchQuotas(member: MemberContext): Reconciler[] {
  return [
    onLeader(member, "could not check the quotas of the shares", () => shareCheck(member)),
    onLeader(member, "could not check the quotas of the buckets", () => bucketCheck(member)),
  ];
}
