// What a backup reads and uploads after a few changes, at one size and at ten times that size. No figure comes from the
// backup's own report: Ceph counts the reads, and the upload is the size of the repository's new files.
import { setTimeout as delay } from "node:timers/promises";
import type { BackupHost } from "#test/lab/support/backup-data.ts";
import type { Bench, Comparison } from "./bench.ts";
import {
  type BackupSources,
  backupBench,
  extentBytes,
  figure,
  type Items,
  type Kind,
  kinds,
  repository,
} from "./ceph/backup-sources.ts";

interface Shape {
  readonly items: string;
  /** The number of items at the smaller size. */
  readonly count: number;
  readonly bytes: number;
  /** What a change writes. A guest writes single blocks, whereas files and objects are replaced. */
  readonly written: number;
}

const shapes: Readonly<Record<Kind, Shape>> = {
  share: { items: "files", count: 300, bytes: 65_536, written: 65_536 },
  image: { items: "extents", count: 16, bytes: extentBytes, written: 4096 },
  bucket: { items: "objects", count: 300, bytes: 65_536, written: 65_536 },
};
const changedItems = 5;
const ratioAim = 3;
/** The lab's OSDs and manager pass their counters on once a second. */
const counterLagMs = 4000;

interface PoolReads {
  readonly rd: number;
  readonly rd_bytes: number;
}
type Reads = Readonly<Record<Kind | "index", PoolReads>>;

/** Waits until the counters of the pools with the contents have stopped changing. */
async function settledReads(host: BackupHost): Promise<Reads> {
  const read = async (): Promise<Reads> => {
    const pools: { name: string; stats: PoolReads }[] = JSON.parse(
      await host.sh("ceph df detail --format json"),
    ).pools;
    const of = (pattern: RegExp): PoolReads => {
      const stats = pools.find(({ name }) => pattern.test(name))?.stats;
      if (stats === undefined)
        throw new Error(`no pool matches ${pattern}: ${pools.map(({ name }) => name)}`);
      return stats;
    };
    const [share, image] = [of(/^cephfs\.shares\.data$/), of(/^vms$/)];
    return { share, image, bucket: of(/\.buckets\.data$/), index: of(/\.buckets\.index$/) };
  };
  for (let last = await read(); ;) {
    await delay(counterLagMs);
    const next = await read();
    if (kinds.every((kind) => next[kind].rd_bytes === last[kind].rd_bytes)) return next;
    last = next;
  }
}

/** The paths and sizes of the repository's files, oldest first. Of two files with the same time, a snapshot is last. */
async function repositoryFiles(host: BackupHost): Promise<Map<string, number>> {
  const listing = await host.sh(`find ${repository} -type f -printf '%T@ %P %s\\n' | LC_ALL=C sort`);
  const rows = listing
    .trim()
    .split("\n")
    .map((line) => line.split(" "));
  return new Map(rows.map(([, path = "", size]) => [path, Number(size)]));
}

interface Upload {
  /** restic's data blobs. */
  contents: number;
  /** All other bytes: restic's trees, indexes and snapshots, and the checksums of a share. */
  listings: number;
}

/** Each run of restic writes its snapshot last, so a new file belongs to the next snapshot. */
async function uploadedSince(
  host: BackupHost,
  earlier: ReadonlyMap<string, number>,
): Promise<Record<Kind | "catalog", Upload>> {
  const restic = async (command: string) =>
    JSON.parse(await host.sh(`restic -r ${repository} --no-lock ${command}`));
  const snapshots: { id: string; tags: string[] }[] = await restic("snapshots --json");
  const none = (): Upload => ({ contents: 0, listings: 0 });
  const uploads = { share: none(), image: none(), bucket: none(), catalog: none() };
  let [owner, isData] = [uploads.catalog, false];
  for (const [path, size] of [...(await repositoryFiles(host))].reverse()) {
    if (earlier.has(path)) continue;
    const tags = snapshots.find(({ id }) => path === `snapshots/${id}`)?.tags;
    if (tags !== undefined) {
      const kind = kinds.find((one) => tags.some((tag) => tag.startsWith(`${one}:`)));
      [owner, isData] = [
        uploads[kind ?? (tags.includes("catalog") ? "catalog" : "share")],
        kind !== undefined,
      ];
    }
    owner.listings += size;
    if (!isData || !path.startsWith("index/")) continue;
    const packs: { blobs: { type: string; length: number }[] }[] = (
      await restic(`cat ${path.replace("/", " ")}`)
    ).packs;
    for (const { length } of packs.flatMap(({ blobs }) => blobs).filter(({ type }) => type === "data")) {
      owner.contents += length;
      owner.listings -= length;
    }
  }
  return uploads;
}

/** Grows the sources from one multiple of their size to another, and backs them up before and after a few changes. */
async function measureChanges(sources: BackupSources, from: number, to: number): Promise<Comparison[]> {
  const { host } = sources;
  const writeAll = (items: (shape: Shape) => Items): Promise<unknown> =>
    Promise.all(kinds.map((kind) => sources.write(kind, items(shapes[kind]))));
  await writeAll(({ count, bytes }) => ({ first: from * count, end: to * count, bytes }));
  const full = await sources.backUp();
  await writeAll(({ count, written }) => {
    const step = Math.floor(count / changedItems);
    return { first: 0, end: changedItems * step, step, bytes: written };
  });
  const [before, files] = await Promise.all([settledReads(host), repositoryFiles(host)]);
  const changed = await sources.backUp();
  const uploads = await uploadedSince(host, files);
  const after = await settledReads(host);
  const listed: Record<Kind, [unit: string, value: number]> = {
    share: ["requests to the metadata server", changed.mdsRequests],
    image: ["read operations", after.image.rd - before.image.rd],
    bucket: ["kB of its index", (after.index.rd_bytes - before.index.rd_bytes) / 1000],
  };
  const figuresOf = (kind: Kind): Comparison[] => {
    const { items, count, bytes, written } = shapes[kind];
    const { contents, listings } = uploads[kind];
    const read = after[kind].rd_bytes - before[kind].rd_bytes;
    if (
      before[kind].rd_bytes < to * count * bytes ||
      read < changedItems * bytes ||
      contents < changedItems * written
    ) {
      const counted = JSON.stringify({ before: before[kind], after: after[kind], uploads });
      throw new Error(`the counters have missed data of the ${kind}: ${counted}`);
    }
    const [title, unit] = [`${kind} of ${to * count} ${items}`, `× the changed ${items}`];
    return [
      figure(`${title}, contents read`, unit, read / (changedItems * bytes), ratioAim),
      figure(`${title}, contents uploaded`, unit, contents / (changedItems * bytes), ratioAim),
      figure(`${title}, listings read`, ...listed[kind]),
      figure(`${title}, listings uploaded`, "kB", listings / 1000),
    ];
  };
  return [
    ...kinds.flatMap(figuresOf),
    figure(`size × ${to}, catalog uploaded`, "kB", uploads.catalog.listings / 1000),
    figure(`size × ${to}, growth of the daemon while the new data is stored`, "MB", full.daemonGrowthMB),
    figure(`size × ${to}, growth of the daemon while the changes are stored`, "MB", changed.daemonGrowthMB),
  ];
}

export const bench: Bench = backupBench(
  "backup-changes",
  "what a backup reads and uploads after five changes in a share, an image and a bucket, at two sizes",
  async (sources) => {
    await sources.select(kinds);
    return [...(await measureChanges(sources, 0, 1)), ...(await measureChanges(sources, 1, 10))];
  },
);
