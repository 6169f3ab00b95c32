// Samba's module `recycle` moves a deleted file into a directory of its share (docs/design/shares.md#the-recycle-bin).

import { z } from "zod";
import { runAsAdmin } from "#ceph/command/admin-task.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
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
import { shareNamed } from "./checks.ts";
import { shareEndpoints } from "./contract.ts";

const measureIntervalMs = 30 * 60_000;
/** Each expiry reads all directories of the bin, so it runs only this often in the time for which a file is kept. */
const expiriesPerLifetime = 10;
/** After a longer interruption, the owner may have changed their mind. */
const confirmationLifetimeMs = 15 * 60_000;

/** `expire` and `empty` delete the files that entered the bin before the time `before`, in seconds since 1970. */
type BinTask =
  { readonly action: "measure" } | { readonly action: "expire" | "empty"; readonly before: number };

/** Runs a task, and records the size of the bin afterwards. */
async function runOnBin(
  { deps, document }: Pick<MemberContext, "deps" | "document">,
  share: Share,
  binTask: BinTask,
  signal: AbortSignal,
): Promise<void> {
  const { name, fs, path, recycleSeconds } = share;
  const { action } = binTask;
  const task = {
    name: "shares.recycle_bin:run_on_bin",
    request: { fs, root: path, bin: recycleBinName, ...binTask },
    failure: `could not ${action} the recycle bin of ${name}`,
  };
  const call = { deadlineMs: action === "measure" ? 120_000 : 12 * 3_600_000, signal };
  const bytes = Number(await runAsAdmin(pathsOf({ deps }), task, call));
  if (
    recycleSeconds !== undefined &&
    binSizeEntry.get(document.view().services, idOfShare(share))?.bytes !== bytes
  )
    binSizeEntry.put(document, { bytes }, idOfShare(share));
}

/** The leader ends grace periods, measures the recycle bins, and deletes the files that have expired. */
export function keepRecycleBins(member: MemberContext): Reconciler {
  const { deps, document } = member;
  const last = new Map<string, { readonly measuredAt: number; readonly expiredAt: number }>();

  const visit = async (share: Share, signal: AbortSignal): Promise<void> => {
    const now = deps.steadyNow();
    const { measuredAt, expiredAt } = last.get(share.path) ?? { measuredAt: -Infinity, expiredAt: -Infinity };
    const expires = now - expiredAt >= (1000 * (share.recycleSeconds ?? Infinity)) / expiriesPerLifetime;
    if (!expires && (now - measuredAt < measureIntervalMs || member.cephView.isResting)) return;
    last.set(share.path, { measuredAt: now, expiredAt: expires ? now : expiredAt });
    const before = deps.now() / 1000 - (share.recycleSeconds ?? Infinity);
    await runOnBin(member, share, expires ? { action: "expire", before } : { action: "measure" }, signal);
  };
  const withBins = (): Share[] =>
    sharesOf(document.view().services).filter(({ recycleSeconds }) => recycleSeconds !== undefined);

  return {
    triggers: [],
    failureMessage: "could not check a recycle bin",
    run: async (signal) => {
      if (member.quorum.report().holder !== member.self || !member.cephView.answers || document.refetching)
        return;
      for (const id of binSizeEntry.all(document.view().services).keys())
        if (!withBins().some((share) => idOfShare(share) === id)) binSizeEntry.remove(document, id);
      for (const share of withBins()) {
        const next = advanceRule(binLifetimeOf(share), deps.now());
        if (next !== null) shareEntry.put(document, withBinLifetime(share, next));
      }
      for (const { path } of withBins()) {
        // An expiry can take hours, in which the owner may have changed the next share's bin.
        const share = withBins().find((one) => one.path === path);
        if (share !== undefined) await visit(share, signal);
      }
    },
  };
}

export const emptyBinJob = defineJob({
  kind: "share.empty-bin",
  request: z.object({ name: z.string(), confirmedAt: z.number() }),
  result: shareEndpoints.emptyRecycleBin.result,
  needs: "ceph",
  run: async ({ name, confirmedAt }, { cluster, report, signal }) => {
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
    await runOnBin(
      cluster,
      shareNamed(cluster, name),
      { action: "empty", before: confirmedAt / 1000 },
      signal,
    );
    return { name };
  },
});
