// What a backup costs when nothing has changed. The figures include the fixed cost of a backup.
import type { Bench, Comparison } from "./bench.ts";
import {
  type BackupSources,
  backupBench,
  extentBytes,
  figure,
  type Kind,
  kinds,
} from "./ceph/backup-sources.ts";

interface Shape {
  /** The source's size in `unit`s. A source of size 0 is not measured. */
  readonly size: number;
  readonly unit: string;
  readonly itemsPerUnit: number;
  /** A scan reads no contents, so the items are as small as possible. */
  readonly bytes: number;
}

const { BACKUP_FILES = 100_000, BACKUP_IMAGE_GIB = 4, BACKUP_OBJECTS = 3000 } = process.env;
const shapes: Readonly<Record<Kind, Shape>> = {
  share: { size: Number(BACKUP_FILES), unit: "file", itemsPerUnit: 1, bytes: 0 },
  image: { size: Number(BACKUP_IMAGE_GIB), unit: "GiB", itemsPerUnit: 2 ** 30 / extentBytes, bytes: 4096 },
  bucket: { size: Number(BACKUP_OBJECTS), unit: "object", itemsPerUnit: 1, bytes: 1 },
};

async function measureScan(sources: BackupSources, kind: Kind): Promise<Comparison[]> {
  const { size, unit, itemsPerUnit, bytes } = shapes[kind];
  await sources.select([kind]);
  await sources.write(kind, { first: 0, end: size * itemsPerUnit, bytes });
  await sources.backUp();
  const cost = await sources.backUp();
  const title = `unchanged ${kind} (${unit} × ${size})`;
  const each = (what: string, seconds: number): Comparison =>
    figure(`${title}, ${what}`, `ms/${unit}`, (1000 * seconds) / size);
  return [
    figure(`${title}, whole backup`, "s", cost.seconds),
    each("elapsed time", cost.seconds),
    each("processor time of the backup", cost.backupProcessorSeconds),
    each("processor time of Ceph", cost.cephProcessorSeconds),
    ...(kind === "share"
      ? [figure(`${title}, metadata server`, "requests/file", cost.mdsRequests / size)]
      : []),
    figure(`${title}, growth of the daemon`, "MB", cost.daemonGrowthMB),
  ];
}

export const bench: Bench = backupBench(
  "backup-scan",
  "the time of a backup of 100,000 unchanged files, of an unchanged image and of an unchanged bucket",
  async (sources) => {
    const figures: Comparison[] = [];
    for (const kind of kinds) if (shapes[kind].size > 0) figures.push(...(await measureScan(sources, kind)));
    return figures;
  },
);
