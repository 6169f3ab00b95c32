import { hash } from "node:crypto";
import { z } from "zod";
import { tolerate } from "#ceph/command/arguments.ts";
import type { DesiredServices } from "#control/services/daemon-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { findBucket } from "#features/access/s3/find-bucket.ts";
import { radosgwAdminOf } from "#features/access/s3/radosgw-admin.ts";
import { type FileSystem, fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { findShare, sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { readSubvolume } from "#features/storage/share-volumes/subvolumes.ts";
import { describeImage } from "#features/storage/snapshots/sources.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { CephWork } from "#node/define-job.ts";
import type { WritesDocument } from "#node/member/member-roles.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import type { Catalog, Entry } from "../catalog.ts";
import type { RestoreSelection } from "../contract.ts";
import type { PresentSource } from "../history.ts";
import { concernsTarget } from "../restic/restic-errors.ts";
import type { BackupSource } from "../saving/make-backup.ts";
import { containerOf } from "./image-sources.ts";

type Work = Pick<CephWork, "cluster" | "ceph" | "signal">;

/** A cluster never uses the ID of a pool again. */
export function fileSystemId({ cluster }: Pick<Work, "cluster">, { metadata }: FileSystem): string {
  return `${cluster.options.cluster.id}/${metadata}`;
}

type Named = Pick<Entry, "source" | "sourceId">;

/** The name of the share in a source such as `share:photos`. */
export function shareNameIn({ source }: Named): string {
  return source.slice("share:".length);
}

/** The share that a copy was read from, under any name, or else the share that has the copy's name now. */
export function shareOfCopy(services: DesiredServices, copy: Named): Share | undefined {
  const namesake = findShare(services, shareNameIn(copy));
  if (copy.sourceId === undefined || namesake?.path === copy.sourceId) return namesake;
  return sharesOf(services).find(({ path }) => path === copy.sourceId) ?? namesake;
}

/** The name that the source of a copy has now. */
export function presentSource(services: DesiredServices, copy: Named): string {
  const share = copy.source.startsWith("share:") ? shareOfCopy(services, copy) : undefined;
  return share !== undefined && share.path === copy.sourceId ? `share:${share.name}` : copy.source;
}

/** A share can be selected by its present name in a backup from before its rename, if that backup lacks the name. Throws USAGE. */
export function withFormerNames(
  services: DesiredServices,
  selection: RestoreSelection,
  { entries }: Pick<Catalog, "entries">,
): RestoreSelection {
  const sources = selection.sources.map((source) => {
    const path = source.startsWith("share:") ? findShare(services, shareNameIn({ source }))?.path : undefined;
    if (path === undefined) return source;
    const named = entries.find((one) => one.source === source);
    const own = entries.find(({ sourceId }) => sourceId === path);
    if (named === undefined) return own?.source ?? source;
    const other = presentSource(services, named);
    if (selection.id !== undefined || named === own || other === source) return source;
    const ownText = own
      ? `For the present ${source}, restore ${shellWord(own.source)}.`
      : `The present ${source} is not in that backup.`;
    throw new MicrocephError(
      "USAGE",
      `in the last backup, ${source} is the share that has since been renamed to ${shareNameIn({ source: other })}`,
      {
        hint: `To restore that share, name it as ${shellWord(other)}. ${ownText} Nothing was changed.`,
      },
    );
  });
  return { ...selection, sources };
}

/** The ID of the source that has this name now, which no later source gets; undefined if there is no such source. */
export async function presentId(
  work: Work,
  copy: Pick<Entry, "source" | "sourceId" | "definition">,
): Promise<string | undefined> {
  const { source, definition } = copy;
  const { cluster, ceph, signal } = work;
  switch (definition.kind) {
    case "share":
      return shareOfCopy(cluster.document.view().services, copy)?.path;
    case "fs": {
      const found = (await fileSystemsOf(ceph, { signal })).find(({ name }) => name === definition.name);
      return found && fileSystemId(work, found);
    }
    case "image": {
      const target = { kind: "image", pool: containerOf(definition), name: definition.name } as const;
      const described = describeImage(cluster.deps.cephNode, { ...target, target }, signal);
      return (await described.catch(tolerate("ENOENT")))?.id.split(".").at(-1);
    }
    case "bucket":
      return (await findBucket(radosgwAdminOf(work), source.slice("bucket:".length)))?.marker;
    case "cluster":
      return source;
  }
}

const origin = z.object({
  sourceId: z.string(),
  partOf: z.string().exactOptional(),
  continues: z.string().exactOptional(),
  /** Separates the source's copies from the origin's, if an earlier version has recorded only their name. */
  createdAt: z.string().exactOptional(),
});

/** For each name, the last source that a restore has created under that name, and where its data came from. */
export const originEntry = new EntryKind({ key: "backup.origin.", schema: origin, merge: "observed" });

const entryId = (source: string): string => hash("sha256", source).slice(0, 16);

export function recordOrigin(
  { document }: Pick<WritesDocument, "document">,
  source: string,
  value: z.output<typeof origin>,
): void {
  originEntry.put(document, value, entryId(source));
}

export function recordedOrigin(
  services: DesiredServices,
  source: string,
  sourceId: string | undefined,
): Pick<PresentSource, "partOf" | "continues" | "createdAt"> {
  const recorded = originEntry.get(services, entryId(source));
  if (recorded !== undefined && recorded.sourceId === sourceId) return recorded;
  // A share may have been renamed since its restore.
  const others = source.startsWith("share:") ? [...originEntry.all(services).values()] : [];
  return others.find((one) => one.sourceId === sourceId) ?? {};
}

/** Whether the data of a source that has disappeared may still exist, although no source of this backup contains it. */
async function mayHaveLeftData({ ceph, signal }: Work, { definition }: BackupSource): Promise<boolean> {
  // Monitors that were rebuilt do not know a file system whose data still exists.
  if (definition.kind !== "share") return definition.kind === "fs";
  // The files of a removed share become part of the file system's copy only in the next backup.
  return (await readSubvolume(ceph, definition.settings, { signal })) !== null;
}

/** A source is read by its name, and that name can pass to another source during a backup. */
export function withIdentity(work: Work, listed: BackupSource): BackupSource {
  return {
    ...listed,
    ...recordedOrigin(work.cluster.document.view().services, listed.source, listed.sourceId),
    save: async (saving) => {
      const goneError = async (id: string | undefined): Promise<MicrocephError> => {
        const text = `it was ${id === undefined ? "deleted or renamed" : "replaced"} during the backup`;
        const mayBeDeleted = id === undefined && !(await mayHaveLeftData(work, listed));
        return new MicrocephError("BACKUP_INCOMPLETE", text, { data: { mayBeDeleted } });
      };
      const saved = await listed.save(saving).catch(async (error: unknown) => {
        if (concernsTarget(error)) throw error;
        // Any error: the failure of the backup itself is reported then.
        const id = await presentId(work, listed).catch(() => null);
        throw id === undefined ? await goneError(id) : error;
      });
      // A source that returns its ID has looked it up after its last read.
      const sourceId = saved.sourceId ?? (await presentId(work, listed));
      if (sourceId !== undefined && sourceId === (listed.sourceId ?? sourceId)) return { ...saved, sourceId };
      throw await goneError(sourceId);
    },
  };
}
