import type { ShareSettings } from "#features/storage/share-volumes/share-schema.ts";
import type { Catalog, Entry } from "../catalog.ts";
import { recordRestoredShare } from "../checking/protection.ts";
import { sourceIdOf } from "../history.ts";
import { restoreBucket, restoreObject } from "../sources/bucket-sources.ts";
import { restoreFileSystem, restoreShare } from "../sources/file-sources.ts";
import { presentId, recordedOrigin, recordOrigin, shareNameIn } from "../sources/identity.ts";
import { containerOf, partialPrefix, restoreImage } from "../sources/image-sources.ts";
import { trackingPartialCopy } from "./partial-copies.ts";
import type { OpenBackup } from "./restore-choice.ts";
import { recordedId } from "./restore-damage.ts";
import type { Outcome, Restoring } from "./restoring.ts";

/** What a restore has created is also recorded after a cancellation. */
const recordTimeoutMs = 30_000;

export function sharesInCatalog({ entries }: Pick<Catalog, "entries">): ShareSettings[] {
  return entries.flatMap(({ definition }) => (definition.kind === "share" ? definition.settings : []));
}

/** The copies whose sources a restore can create without all their data. A share needs its file system. */
function creatable(entry: Entry, { entries }: Catalog): Entry[] {
  const { definition } = entry;
  if (definition.kind !== "share") return definition.kind === "fs" ? [entry] : [];
  return [entry, ...entries.filter(({ source }) => source === `fs:${definition.settings.fs}`)];
}

/** Restores one copy, and records where each new source has come from. */
export async function restoreSource(restoring: Restoring, backup: OpenBackup): Promise<Outcome> {
  const { entry, work, path, resumed, remember } = restoring;
  const { cluster } = work;
  const copies = creatable(entry, backup.catalog);
  const ids = await Promise.all(copies.map((one) => presentId(work, one)));
  const missing =
    resumed.missing ?? copies.flatMap(({ source }, index) => (ids[index] === undefined ? source : []));
  remember({ missing });
  const outcome = await restoreData(restoring, backup).finally(async () => {
    for (const copy of copies.filter(({ source }) => missing.includes(source))) {
      const sourceId = await presentId({ ...work, signal: AbortSignal.timeout(recordTimeoutMs) }, copy);
      const createdAt = new Date(work.daemon.now()).toISOString();
      if (sourceId !== undefined && sourceId !== copy.sourceId)
        recordOrigin(cluster, copy.source, { sourceId, createdAt, partOf: copy.partOf ?? sourceIdOf(copy) });
    }
  });
  const isInSource = "to" in outcome && `${outcome.to}/`.startsWith(`${entry.source}/`);
  if (!isInSource || path !== undefined || entry.partOf !== undefined) return outcome;
  const sourceId = await presentId(work, entry);
  const { partOf } = recordedOrigin(cluster.document.view().services, entry.source, sourceId);
  // A copy that may lack data is no substitute for the history of its source.
  const continues = backup.isOwn && entry.unreadable === undefined && restoring.rewritten === undefined;
  if (sourceId !== undefined && (outcome.to === entry.source || partOf !== undefined))
    recordOrigin(cluster, entry.source, { sourceId, ...(continues && { continues: sourceIdOf(entry) }) });
  return outcome;
}

async function restoreData(restoring: Restoring, { catalog, isOwn }: OpenBackup): Promise<Outcome> {
  const { definition, source, at } = restoring.entry;
  const lostUsers = isOwn ? [] : catalog.s3Users;
  switch (definition.kind) {
    case "share": {
      const accounts = catalog.users.map(({ account }) => account);
      const outcome = await restoreShare(definition, restoring, { accounts, isOwn });
      if ("to" in outcome && outcome.to === source) {
        const repositoryId = await restoring.repository.id();
        recordRestoredShare(restoring.work.cluster, shareNameIn(restoring.entry), { repositoryId, at });
      }
      return outcome;
    }
    case "fs":
      return restoreFileSystem(definition, restoring, sharesInCatalog(catalog));
    case "image": {
      const path = `${containerOf(definition)}/${partialPrefix}${recordedId(restoring)}`;
      return trackingPartialCopy(restoring.work.cluster, { source, fs: null, path }, () =>
        restoreImage(definition, restoring),
      );
    }
    case "bucket":
      return restoring.path === undefined
        ? restoreBucket(definition, restoring, lostUsers)
        : restoreObject(definition, restoring.path, restoring, lostUsers);
    case "cluster":
      return {
        skipped: "the cluster's keys can be restored only with `microceph cluster restore`",
      };
  }
}
