import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { type Catalog, catalogFile, type Entry, readCatalog } from "../catalog.ts";
import type { Layout } from "../contract.ts";
import { type History, isListedIn, lastCopies, storedCopies, withCatalog } from "../history.ts";
import type { Message, Repository } from "../restic/repository.ts";
import { asFullTarget } from "../restic/restic-errors.ts";
import { catalogsOf, numberOf, tags } from "../restic/tags.ts";
import { summaryOf } from "./summary.ts";

export interface CatalogWork {
  readonly repository: Repository;
  /** The plan's retention rule, which is recorded with the backup. */
  readonly keep: string;
  /** The plan's layout, which is recorded too. */
  readonly layout: Layout;
  readonly now: () => number;
}

/** A restore of everything begins with the files. */
const rankOf = ({ definition }: Entry): number =>
  ["cluster", "share", "fs", "image", "bucket"].indexOf(definition.kind);

/** Divides the copies into the newest copy for each name, and all others. */
function contentsOf(
  { copies, snapshots, host, merged }: History,
  isListingWhole: boolean,
): Required<Pick<Catalog, "v" | "entries" | "earlier" | "merged">> {
  const catalogs = catalogsOf(snapshots, host);
  const stored = new Set(storedCopies(copies, snapshots));
  const byName = Map.groupBy(lastCopies([...stored]), ({ source }) => source);
  const entries = new Set(
    [...byName.values()].flatMap((group) => group.find(({ removed }) => !removed) ?? group.slice(0, 1)),
  );
  // Data that no catalog names is deleted, so a copy stays on record while its snapshot may only be missing for now.
  const isOnRecord = (copy: Entry): boolean =>
    stored.has(copy) || !isListingWhole || catalogs.some((one) => isListedIn(copy, one));
  const deniesUsers = copies.some(({ definition: one }) => one.kind === "share" && one.settings.deniedUsers);
  return {
    v: deniesUsers ? 3 : [...entries].some(({ layout }) => layout !== undefined) ? 2 : 1,
    entries: [...entries].sort((a, b) => rankOf(a) - rankOf(b) || (a.source < b.source ? -1 : 1)),
    earlier: copies
      .filter((one) => !entries.has(one) && isOnRecord(one))
      .map((one) => ({ ...one, samples: [] })),
    merged: catalogs.flatMap(({ id }) => (merged.includes(id) ? id : [])),
  };
}

/** Stores the history in a new catalog, and returns what can be read back from that catalog. */
export async function saveCatalog(
  history: History,
  { run, ...header }: Omit<Catalog, "v" | "entries"> & { readonly run: string },
  { repository, keep, layout, now }: CatalogWork,
): Promise<{ id: string; catalog: Catalog; history: History }> {
  const { host, snapshots } = history;
  const written: Catalog = { ...header, ...contentsOf(history, !repository.hasUnreadableSnapshots) };
  const used = new Set(
    written.entries.flatMap(({ unreadable = [] }) => unreadable.flatMap(({ keeps }) => keeps ?? [])),
  );
  const marks = [
    tags.catalog,
    tags.number(1 + Math.max(0, ...catalogsOf(snapshots, host).map(numberOf))),
    tags.run(run),
    tags.began(written.at),
    tags.keep(keep),
    ...(layout === "parts" ? [tags.parts] : []),
    ...(written.failures.length > 0 ? [tags.incomplete] : []),
    ...[...used].map(tags.uses),
  ];
  const cwd = repository.workDirectory;
  await writeFile(join(cwd, catalogFile), `${JSON.stringify(written, null, 2)}\n`, { mode: 0o600 });
  let last: unknown;
  // Linux limits one argument to 128 KiB.
  const options = [`--host=${host}`, ...marks.map((tag) => `--tag=${tag}`)];
  const argv = repository.restic("backup", "--force", ...options, catalogFile);
  const onMessage = (message: Message): void => {
    if (message.message_type === "summary") last = message;
  };
  await repository.run({ argv }, { cwd, onMessage }).catch((error: unknown) => {
    throw asFullTarget(error, repository.url);
  });
  const snapshot = { id: summaryOf(last).snapshot, time: now(), host, tags: marks };
  const catalog = await readCatalog(repository, snapshot.id);
  const empty = { host, snapshots: [...snapshots, snapshot], newest: null, copies: [], merged: [] };
  return { id: snapshot.id, catalog, history: withCatalog(empty, snapshot, catalog) };
}
