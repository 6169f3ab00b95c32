// What a backup costs when nothing, or next to nothing, has changed. The figures include the fixed cost of a backup.
import { inReleasedFormat, latestRelease, useVersion } from "#test/lab/support/released.ts";
import type { Bench, Comparison } from "./bench.ts";
import {
  type BackupCost,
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

const changedFiles = 10;
const shareAim = 0.25;

/** The costs of an unchanged source, and for a share also those after a few changes. */
async function costsOf(sources: BackupSources, kind: Kind): Promise<BackupCost[]> {
  const unchanged = await sources.backUp();
  if (kind !== "share") return [unchanged];
  const { size } = shapes.share;
  await sources.write(kind, { first: 0, end: size, step: Math.ceil(size / changedFiles), bytes: 4096 });
  return [unchanged, await sources.backUp()];
}

async function costsOfRelease(sources: BackupSources): Promise<BackupCost[]> {
  const { lab } = sources.host;
  useVersion(latestRelease);
  await lab.kill("n1", "daemon");
  await lab.start("n1").finally(() => useVersion("current"));
  await sources.host.sh("microceph waitready --timeout 180");
  return costsOf(sources, "share");
}

async function measureScan(sources: BackupSources, kind: Kind): Promise<Comparison[]> {
  const { size, unit, itemsPerUnit, bytes } = shapes[kind];
  await sources.select([kind]);
  await sources.write(kind, { first: 0, end: size * itemsPerUnit, bytes });
  await sources.backUp();
  const costs = await costsOf(sources, kind);
  const released = kind === "share" ? await costsOfRelease(sources) : [];
  return costs.flatMap((cost, index) => {
    const title = `${kind} (${unit} × ${size}), ${index === 0 ? "unchanged" : `${changedFiles} changed`}`;
    const reference = released[index];
    const row = (
      what: string,
      shown: string,
      key: keyof BackupCost,
      factor = 1,
      aim?: number,
    ): Comparison => ({
      ...figure(`${title}, ${what}`, shown, factor * cost[key]),
      ...(reference && {
        reference: `the release ${latestRelease}`,
        theirs: async () => factor * reference[key],
        ...(aim !== undefined && { aim }),
      }),
    });
    return [
      row("whole backup", "s", "seconds", 1, shareAim),
      row("processor time of the backup", `ms/${unit}`, "backupProcessorSeconds", 1000 / size, shareAim),
      row("processor time of Ceph", `ms/${unit}`, "cephProcessorSeconds", 1000 / size),
      ...(kind === "share" ? [row("metadata server", "requests/file", "mdsRequests", 1 / size)] : []),
      row("largest helper", "MB", "helperMB"),
      row("growth of the daemon", "MB", "daemonGrowthMB"),
    ];
  });
}

const scans = backupBench(
  "backup-scan",
  "the time of a backup of 100,000 files, beside the latest release, and of an unchanged image and bucket",
  async (sources) => {
    const figures: Comparison[] = [];
    // The share comes last, because the release then keeps running.
    for (const kind of kinds.toReversed())
      if (shapes[kind].size > 0) figures.push(...(await measureScan(sources, kind)));
    return figures;
  },
);

export const bench: Bench = {
  ...scans,
  open: (say) => inReleasedFormat(() => scans.open(say)),
};
