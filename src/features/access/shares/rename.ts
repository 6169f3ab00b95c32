// A rename changes only the name that clients see (docs/design/shares.md#names-and-ids).

import { z } from "zod";
import type { Shape } from "#api/contract/shape.ts";
import { whileLoading } from "#ceph/command/while-refused.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { ingressKind } from "#features/access/ingress/kind.ts";
import { nfsKind } from "#features/access/nfs/kind.ts";
import { refuseNestedExport } from "#features/access/nfs/nested-exports.ts";
import { isExportOf } from "#features/access/nfs/share-overlap.ts";
import { exportEntry, exportId, exportsOf } from "#features/access/nfs/stored-exports.ts";
import { untilApplied } from "#features/access/smb/applied.ts";
import { smbKind } from "#features/access/smb/kind.ts";
import { hasName } from "#features/storage/share-volumes/kept-files.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import {
  findShare,
  idOfShare,
  isSameName,
  pseudoPathOf,
  shareEntry,
  withName,
} from "#features/storage/share-volumes/stored-shares.ts";
import { changeTimeoutMs, recordName } from "#features/storage/share-volumes/subvolumes.ts";
import { defineCondition } from "#health/condition.ts";
import { run, say, withCommand } from "#health/text.ts";
import type { Call } from "#node/call.ts";
import { type CephWork, defineJob } from "#node/define-job.ts";
import { formatOf, requireFormat } from "#node/member/formats/member-format.ts";
import type { ReadsDocument } from "#node/member/member-roles.ts";
import { readFrom } from "#node/member-job.ts";
import { placedOn } from "#node/services/placed-report.ts";
import { formatFor } from "#version/formats.ts";
import { allKeptFiles, shareNamed, shareOfJob } from "./checks.ts";
import { type ShareChange, shareEndpoints } from "./contract.ts";
import { publish, removeExportOf, settleNames } from "./jobs.ts";
import { connectedClients } from "./share-text.ts";

const sessionsTimeoutMs = 5_000;
const mostNamedClients = 20;

const renaming = z.object({ id: z.string(), createdAt: z.string(), from: z.string(), to: z.string() });
export type Renaming = Shape<typeof renaming>;

type Request = Pick<Call, "cluster" | "ceph" | "signal">;

/** Throws MEMBERS_NOT_UPGRADED, NOT_FOUND, NAME_TAKEN, CONSENT_NEEDED. */
export async function checkRename(
  {
    name,
    new_name: to,
    consent,
  }: { readonly name: string; readonly new_name: string; readonly consent: boolean },
  call: Request,
): Promise<Renaming> {
  requireFormat(formatOf(call.cluster), formatFor.shareIds, "renaming a share");
  const share = shareNamed(call.cluster, name);
  refuseTakenName(call.cluster, share, to);
  await refuseNameOfKeptFiles(share, to, call);
  if (!consent && share.name !== to) await refuseConnectedClients(share, to, call);
  return { id: idOfShare(share), createdAt: share.createdAt, from: share.name, to };
}

function refuseTakenName({ document }: ReadsDocument, share: Share, name: string): void {
  const { services } = document.view();
  const other = findShare(services, name);
  if (other !== undefined && idOfShare(other) !== idOfShare(share)) {
    throw new MicrocephError("NAME_TAKEN", `the share ${other.name} already exists`, {
      hint: "Choose another name, or rename that share first.",
      data: { name: other.name },
      field: "new_name",
    });
  }
  if (!share.nfs) return;
  const pseudo = pseudoPathOf({ name });
  const others = exportsOf(services).filter(({ fs, path }) => fs !== share.fs || path !== share.path);
  refuseNestedExport(others, pseudo);
  if (!others.some((one) => one.pseudo === pseudo)) return;
  throw new MicrocephError("NAME_TAKEN", `the NFS export ${pseudo} already exists`, {
    hint: say`choose another name for the share, or remove the export${withCommand("removeExport", { name: pseudo })}`,
    data: { pseudo_path: pseudo },
  });
}

/** A command that is meant for the kept files, such as their deletion, would otherwise reach the renamed share. */
async function refuseNameOfKeptFiles(share: Share, name: string, call: Request): Promise<void> {
  if (isSameName(share.name, name) || !(await allKeptFiles(call)).some((one) => hasName(one, name))) return;
  throw new MicrocephError(
    "NAME_TAKEN",
    `the files of a removed or mirrored share named ${name} still exist`,
    {
      hint: say`choose another name. To free this name, create the share ${name} again and rename it, or delete {its files|it with its files}${withCommand("open", { words: ["share", "remove", name, "--delete-files"] })}. Nothing was changed`,
      data: { name },
    },
  );
}

/** A gateway that does not answer may have clients. */
async function refuseConnectedClients(share: Share, to: string, { cluster, signal }: Request): Promise<void> {
  const placed = [
    ...(share.smb ? placedOn(cluster, smbKind) : []),
    ...(share.nfs ? [...placedOn(cluster, nfsKind), ...placedOn(cluster, ingressKind)] : []),
  ];
  const hosts = new Map(placed.map(([host]) => [host.id, host.name]));
  const lists = [...hosts].map(async ([id, host]) => {
    const context = { deadlineMs: sessionsTimeoutMs, signal };
    // Any error: the plan then says that this gateway's clients are unknown.
    const reply = await readFrom(cluster, id, "shareSessions", context).catch(() => null);
    const sessions = shareEndpoints.shareSessions.reply.safeParse(reply).data;
    if (sessions === undefined) return [`any client of ${host}, which did not answer`];
    return connectedClients({ name: share.name, hasNfs: share.nfs }, sessions);
  });
  const clients = [...new Set((await Promise.all(lists)).flat())];
  if (clients.length === 0) return;
  const more = clients.length > mostNamedClients ? `; and ${clients.length - mostNamedClients} more` : "";
  throw new MicrocephError(
    "CONSENT_NEEDED",
    `renaming the share ${share.name} would disconnect ${clients.slice(0, mostNamedClients).join("; ")}${more}`,
    {
      hint: `Unsaved changes in open files can be lost, and the clients must connect to ${to} afterwards. To accept that, run the command again with --yes. Nothing was changed.`,
      data: { name: share.name, clients },
    },
  );
}

export const renameShareJob = defineJob({
  kind: "share.rename",
  request: renaming,
  result: shareEndpoints.renameShare.result,
  needs: "ceph",
  run: runRename,
});

/** Every step does nothing if its result exists, so a job can run again from the start. */
export async function runRename({ id, createdAt, from, to }: Renaming, work: CephWork): Promise<ShareChange> {
  const { cluster, ceph, daemon, report, signal } = work;
  const { document } = cluster;
  const current = (): Share => shareOfJob(cluster, { name: from, id });
  const checked = (): Share => {
    const share = current();
    if (share.createdAt !== createdAt || ![from, to].includes(share.name)) {
      throw new MicrocephError(
        "SHARE_CHANGED",
        `the share ${from} was renamed or created again by another command while this change was waiting`,
        { data: { name: share.name } },
      );
    }
    refuseTakenName(cluster, share, to);
    return share;
  };
  const record = (share: Share): Promise<void> =>
    whileLoading(() => recordName(ceph, share, { deadlineMs: changeTimeoutMs, signal }), signal);
  // The files get the name first, so that no member deletes them for their former name from now on.
  report(10, "recording the new name with the share's files");
  let share: Share;
  try {
    await record(withName(checked(), to));
    share = checked();
  } catch (error) {
    signal.throwIfAborted();
    // Any error: a wrong record only makes a deletion ask for the name to be confirmed.
    await Promise.try(() => record(current())).catch(() => undefined);
    throw error;
  }
  const renamed = withName(share, to);
  const exports = exportsOf(document.view().services);
  const exported = exports.find((one) => isExportOf(share, one));
  settleNames(cluster);
  if (share.name !== to) removeExportOf(cluster, share);
  shareEntry.put(document, renamed);
  if (exported !== undefined && share.name !== to) {
    const moved = { ...exported, pseudo: pseudoPathOf(renamed), ofShare: true } as const;
    exportEntry.put(document, { ...moved, id: exportId(moved, new Set(exports.map((one) => one.id))) });
  }
  daemon.notifyShareRenamed(from, to);
  report(50, "offering the share under its new name");
  // A crash or a merge has left the share without its export.
  if (renamed.nfs && exported === undefined) return publish(renamed, {}, work);
  return { name: to, applied: await untilApplied(cluster, signal) };
}

export const nameLost = defineCondition<{ share: Share; wanted: string }>({
  code: "SHARE_NAME_CONFLICT",
  severity: "warning",
  problem: ({ share, wanted }) =>
    say`two shares were given the name ${wanted} on two {members|nodes} at the same time, so one of them is now called ${share.name}`,
  advice: ({ share }) =>
    say`both shares have all their files. To choose its name, ${run("renameShare", { name: share.name })}`,
});
