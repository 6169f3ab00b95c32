// Samba's module `recycle` moves a deleted file into a directory of its share (docs/design/shares.md#the-recycle-bin).

import { z } from "zod";
import { unchangedIf } from "#api/contract/outcome.ts";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { binSizeEntry } from "#features/storage/capacity/recycled-space.ts";
import { recycleBinName } from "#features/storage/share-volumes/bin-defaults.ts";
import { binLifetimeOf, withBinLifetime } from "#features/storage/share-volumes/bin-lifetime.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { idOfShare, shareEntry, sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { defineJob } from "#node/define-job.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { advanceRule } from "#state/document/grace-period.ts";
import { shareOfJob } from "./checks.ts";
import { shareEndpoints } from "./contract.ts";

const failureMessage = "could not check a recycle bin";
const measureIntervalMs = 30 * 60_000;
/** Each expiry reads all directories of the bin, so it runs only this often in the time for which a file is kept. */
const expiriesPerLifetime = 10;
/** After a longer interruption, the owner may have changed their mind. */
const confirmationLifetimeMs = 15 * 60_000;

const measureTimeoutMs = 120_000;
const deletionTimeoutMs = 12 * 3_600_000;

type Member = Pick<MemberContext, "deps" | "document">;

function recordSize({ document }: Member, share: Share, bytes: number): void {
  const id = idOfShare(share);
  if (share.recycleSeconds !== undefined && binSizeEntry.get(document.view().services, id)?.bytes !== bytes)
    binSizeEntry.put(document, { bytes }, id);
}

/** Both by the share's directory. */
const sizesSchema = z.record(z.string(), z.number());
const roundSchema = z.object({ postponed: z.array(z.string()), failures: z.record(z.string(), z.string()) });

/** One task measures the bins of a file system, and deletes the expired files in the bins of `expiring`. */
async function tendBins(
  member: Member,
  fs: string,
  shares: readonly Share[],
  expiring: readonly Share[],
  signal: AbortSignal,
): Promise<z.output<typeof roundSchema>> {
  const { deps } = member;
  const before = expiring.map(({ path, recycleSeconds = Infinity }) => [
    path,
    deps.now() / 1000 - recycleSeconds,
  ]);
  const sizes: Record<string, number> = {};
  const task = {
    name: "shares.recycle_bin:tend",
    request: {
      fs,
      bin: recycleBinName,
      roots: shares.map(({ path }) => path),
      before: Object.fromEntries(before),
    },
    failure: `could not check the recycle bins in ${fs}`,
    onProgress: (progress: unknown) => void Object.assign(sizes, sizesSchema.safeParse(progress).data),
  };
  const call = { deadlineMs: expiring.length === 0 ? measureTimeoutMs : deletionTimeoutMs, signal };
  try {
    return roundSchema.parse(await runAsAdmin(pathsOf(member), task, call));
  } finally {
    for (const share of shares) {
      const bytes = sizes[share.path];
      if (bytes !== undefined) recordSize(member, share, bytes);
    }
  }
}

/** The leader ends grace periods, measures the recycle bins, and deletes the files that have expired. */
export function keepRecycleBins(member: MemberContext): Reconciler {
  const { deps, document } = member;
  /** By the share's directory. */
  const [measuredAt, expiredAt] = [new Map<string, number>(), new Map<string, number>()];
  const withBins = (): Share[] =>
    sharesOf(document.view().services).filter(({ recycleSeconds }) => recycleSeconds !== undefined);

  const visit = async (fs: string, signal: AbortSignal): Promise<void> => {
    const now = deps.steadyNow();
    // An expiry can take hours, in which the owner may have changed the bins of the next file system.
    const shares = withBins().filter((share) => share.fs === fs);
    const elapsed = ({ path, recycleSeconds = Infinity }: Share): number =>
      (now - (expiredAt.get(path) ?? -Infinity)) / ((1000 * recycleSeconds) / expiriesPerLifetime);
    const isExpiryDue = shares.some((share) => elapsed(share) >= 1);
    const isMeasureDue = shares.some(
      ({ path }) => now - (measuredAt.get(path) ?? -Infinity) >= measureIntervalMs,
    );
    if (!isExpiryDue && (!isMeasureDue || member.cephView.isResting)) return;
    // The bins that would soon be due join in, so that shares of different ages do not each need a task.
    const expiring = isExpiryDue ? shares.filter((share) => elapsed(share) >= 1 / 2) : [];
    const measured = isMeasureDue ? shares : expiring;
    for (const { path } of measured) measuredAt.set(path, now);
    for (const { path } of expiring) expiredAt.set(path, now);
    const { postponed, failures } = await tendBins(member, fs, measured, expiring, signal);
    for (const path of postponed) expiredAt.delete(path);
    for (const { name, path } of shares)
      if (path in failures) deps.log.warn({ share: name, error: failures[path] }, failureMessage);
  };

  return {
    triggers: [],
    failureMessage,
    run: async (signal) => {
      if (member.quorum.report().holder !== member.self || !member.cephView.answers || document.refetching)
        return;
      const shares = withBins();
      const ids = new Set(shares.map(idOfShare));
      for (const id of binSizeEntry.all(document.view().services).keys())
        if (!ids.has(id)) binSizeEntry.remove(document, id);
      for (const share of shares) {
        const next = advanceRule(binLifetimeOf(share), deps.now());
        if (next !== null) shareEntry.put(document, withBinLifetime(share, next));
      }
      for (const fs of new Set(shares.map((share) => share.fs))) {
        await visit(fs, signal).catch((error: unknown) => {
          signal.throwIfAborted();
          deps.log.warn({ fs, error: messageOf(error) }, failureMessage);
        });
      }
    },
  };
}

export const emptyBinJob = defineJob({
  kind: "share.empty-bin",
  request: z.object({ name: z.string(), id: z.string().optional(), confirmedAt: z.number() }),
  result: shareEndpoints.emptyRecycleBin.result,
  needs: "ceph",
  run: async ({ name, id, confirmedAt }, { cluster, report, signal }) => {
    if (cluster.deps.now() - confirmedAt > confirmationLifetimeMs) {
      throw new MicrocephError(
        "DATA_LOSS_UNCONFIRMED",
        `the recycle bin of ${name} was not emptied, because the confirmation has expired`,
        {
          hint: "If you still want to empty it, run the command again.",
        },
      );
    }
    report(10, "deleting the files in the recycle bin");
    const share = shareOfJob(cluster, { name, id });
    const task = {
      name: "shares.recycle_bin:run_on_bin",
      request: {
        fs: share.fs,
        root: share.path,
        bin: recycleBinName,
        action: "empty",
        before: confirmedAt / 1000,
      },
      failure: `could not empty the recycle bin of ${name}`,
    };
    const call = { deadlineMs: deletionTimeoutMs, signal };
    const remaining = await runAsAdmin(pathsOf(cluster), task, call);
    recordSize(cluster, share, Number(remaining ?? 0));
    return { name, ...unchangedIf(remaining === null) };
  },
});
