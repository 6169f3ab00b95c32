// Every operation that copies, protects or deletes data, on every kind of data. The operations run in order on one
// cluster. Mirroring needs two sites, so its cells are in `mirrors.test.ts`, and those of a mapped image are in
// `kernel-mirror.test.ts`.
import { afterAll, beforeAll, expect, test } from "vitest";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { allKinds, DataKinds, type Kind, kindsOf, type Place, places } from "#test/lab/support/data-kinds.ts";
import {
  type Cell,
  copied,
  describeOperation,
  kept,
  type Omission,
  type Operation,
  refused,
  removed,
  type Table,
  unaffected,
} from "#test/lab/support/data-kinds-table.ts";
import { kernelSuite } from "#test/lab/support/kernel-lab.ts";
import { Lab } from "#test/lab/support/lab.ts";

const confirm = "--yes-i-really-mean-it";

let lab: Lab;
let newLab: Lab | undefined;
let table: Table;

/** A cell for each kind: that of its type, unless the kind has its own. */
function cells(
  byType: Record<Place["type"], Cell>,
  exceptions: Partial<Record<Kind, Cell>> = {},
): Record<Kind, Cell> {
  const entries = allKinds.map((kind) => [kind, exceptions[kind] ?? byType[places[kind].type]]);
  return Object.fromEntries(entries);
}

const nothing = { image: unaffected, files: unaffected, bucket: unaffected };
const everything = (cell: Cell) => ({ image: cell, files: cell, bucket: cell });
const withSnapshots = (cell: Cell) => ({ image: cell, files: cell, bucket: refused("USAGE", /image:POOL/) });
const readOnly = refused("REPLICATION_CONFLICT", /read-only copy/);

/** What a backup omits. */
const notBackedUp: Partial<Record<Kind, Omission[]>> = {
  striped: ["features", "striping"],
  cloned: ["parent"],
  borrowing: ["dataPool"],
  mirrored: ["mirroring"],
  journaled: ["mirroring", "features"],
  quota: ["quotas"],
  layout: ["layouts", "fileLayouts"],
  folder: ["layouts", "fileLayouts"],
  subvolume: ["quotas", "layouts", "fileLayouts"],
  versioned: ["versions"],
  locked: ["lock"],
  policy: ["enabledRules", "tags", "acls"],
};

function backupCells(cell: typeof copied, exceptions: Partial<Record<Kind, Cell>>): Record<Kind, Cell> {
  const omitting = Object.entries(notBackedUp).map(([kind, omits]) => [kind, cell(...omits)]);
  return cells(everything(cell()), { ...Object.fromEntries(omitting), ...exceptions });
}

function bucketOf(kind: Kind): { name: string; owner: string } {
  const place = places[kind];
  if (place.type !== "bucket") return { name: "", owner: "" };
  return { name: place.owner.replace(/[^$]*$/, place.name).replace("$", "/"), owner: `'${place.owner}'` };
}

/** The name of a kind in the commands `snapshot` and `backup`. */
function target(kind: Kind): string {
  const place = places[kind];
  if (place.type === "image") return `image:${place.pool}/${place.name}`;
  if (place.type === "bucket") return `bucket:${bucketOf(kind).name}`;
  return place.share === undefined ? `fs:${place.fs}` : `share:${place.share}`;
}

/** The arguments of `snapshot restore`. The image `secondary` has only the snapshot from before its demotion. */
function snapshotOf(kind: Kind): string {
  const place = places[kind];
  return `${target(kind)} ${kind === "secondary" ? "base" : "good"} ${place.type === "files" ? place.path : ""}`;
}

const inSnapshot = (snapshot: string) => (kind: Kind) => ({ ...places[kind], snapshot });

function copyOf(kind: Kind, suffix: string): { name: string; place: Place } {
  const place = places[kind];
  const name = `${kind.toLowerCase()}-${suffix}`;
  return { name, place: place.type === "files" ? { ...place, path: name } : { ...place, name } };
}

function dataPoolOf(kind: Kind): string {
  const place = places[kind];
  if (kind === "erasureCoded" || kind === "borrowing") return "archive.data";
  if (place.type === "image") return place.pool.replace(/\/.*/, "");
  if (place.type === "bucket") return "default.rgw.buckets.data";
  return kind === "layout" ? "media" : "cephfs.home.data";
}

/** Waits until the placement groups of the pools are clean, and on OSDs that `accept` agrees with. */
async function untilPlaced(pools: readonly string[], accept: (osds: number[]) => boolean): Promise<void> {
  await new LabCluster(lab).waitForCeph(
    "n1",
    "the data to move",
    async (query, note) => {
      for (const pool of new Set(pools)) {
        type Groups = { pg_stats: { state: string; acting: number[] }[] };
        const { pg_stats: groups } = await query<Groups>("pg", "ls-by-pool", pool);
        note([pool, groups.map(({ state, acting }) => `${state} ${acting}`)]);
        if (!groups.every(({ state, acting }) => state.startsWith("active+clean") && accept(acting)))
          return false;
      }
      return true;
    },
    { ...minutes(4), everyMs: 2000 },
  );
}

const dataPools = allKinds.map(dataPoolOf);
const replicatedPools = dataPools.filter((pool) => pool !== "archive.data");
const notReplicated = refused("USAGE", /erasure-coded/);
const writable = allKinds.filter((kind) => kind !== "secondary");

const snapshotsAndBackups: Operation[] = [
  {
    name: "snapshot policy set",
    isConcurrent: true,
    command: (kind) => `snapshot policy set ${target(kind)} --keep 9min ${confirm}`,
    destination: inSnapshot("scheduled-"),
    settle: async () => {
      const kinds = writable.filter((kind) => places[kind].type !== "bucket");
      const wanted = Object.fromEntries(kinds.map((kind) => [kind, inSnapshot("scheduled-")(kind)]));
      const isTaken = async (): Promise<boolean> =>
        !Object.values(await table.data.read(wanted)).includes(null);
      // The cells report which snapshots are missing.
      await lab.waitFor("snapshots", isTaken, { deadlineMs: 75_000, everyMs: 5000 }).catch(() => undefined);
    },
    cells: cells(withSnapshots(copied()), { secondary: readOnly }),
  },
  {
    name: "snapshot policy remove",
    isConcurrent: true,
    command: (kind) => `snapshot policy remove ${target(kind)}`,
    destination: inSnapshot("scheduled-"),
    cells: cells(withSnapshots(copied()), { secondary: refused("NOT_FOUND", /no snapshot policy/) }),
  },
  {
    name: "snapshot create",
    isConcurrent: true,
    command: (kind) => `snapshot create ${target(kind)} good`,
    destination: inSnapshot("good"),
    cells: cells(withSnapshots(copied()), { secondary: readOnly }),
  },
  {
    // The two operations `backup restore` read what this one has stored.
    name: "backup run",
    command: (kind) => {
      const others = ["share:*", "fs:*", "bucket:*", "cluster", ...kindsOf("image").map(target)];
      const excluded =
        kind === "secondary" ? others.filter((one) => one !== target(kind)) : [target("secondary")];
      return `backup target set usb ${excluded.map((one) => `--exclude '${one}'`).join(" ")} >/dev/null; microceph backup run`;
    },
    cells: backupCells(kept, {
      policy: kept("tags", "acls"),
      secondary: refused("BACKUP_INCOMPLETE", /read-only copy/),
    }),
  },
  {
    name: "snapshot restore --to",
    isConcurrent: true,
    prepare: async () => void (await table.data.change(writable)),
    command: (kind) => `snapshot restore ${snapshotOf(kind)} --to ${copyOf(kind, "copy").name}`,
    destination: (kind) => copyOf(kind, "copy").place,
    cells: cells(withSnapshots(copied()), {
      cloned: copied("parent"),
      mirrored: copied("mirroring"),
      journaled: copied("mirroring"),
      secondary: copied("mirroring"),
    }),
  },
  {
    name: "backup restore, beside the original",
    command: (kind) =>
      `backup restore ${target(kind)} ${places[kind].type === "files" ? "" : `--as ${copyOf(kind, "back").name}`}`,
    destination: (kind, output) => {
      const place = places[kind];
      if (place.type !== "files") return copyOf(kind, "back").place;
      return { ...place, path: `${/restored-[\d-]+/.exec(output)}/${place.path}` };
    },
    cells: backupCells(copied, { secondary: refused("NOT_FOUND", /backup does not contain/) }),
  },
  {
    name: "backup restore, on a new cluster",
    prepare: async () => {
      newLab = await Lab.up("kinds-new", { nodes: 1 });
      const host = new BackupHost(newLab, "n1");
      await host.sh("microceph cluster bootstrap; microceph disk add loop,2G,1");
      await host.attachDisk("300M");
      const archive = await table.host.sh("tar -C /mnt/usb -c backup | base64");
      await newLab.run("n1", ["sh", "-ec", "base64 -d | tar -C /mnt/usb -x"], {
        ...minutes(2),
        input: archive,
      });
      return { host, data: new DataKinds(newLab, "n1") };
    },
    command: (kind) =>
      `backup restore --from /mnt/usb/backup --data-only ${kind === "secondary" ? target(kind) : ""}`,
    destination: (kind) => places[kind],
    cleanUp: async () => newLab?.down(),
    cells: backupCells(copied, {
      erasureCoded: copied("dataPool"),
      secondary: refused("NOT_FOUND", /backup does not contain/),
    }),
  },
  {
    name: "snapshot restore --in-place",
    isConcurrent: true,
    command: (kind) =>
      `snapshot restore ${snapshotOf(kind)} --in-place ${places[kind].type === "files" ? "--delete" : ""}`,
    cells: cells(withSnapshots(copied()), {
      secondary: readOnly,
      mapped: refused("RESTORE_REFUSED", /is in use on/),
    }),
  },
  {
    name: "snapshot restore --in-place, of a deleted directory",
    isConcurrent: true,
    prepare: () => table.data.erase(kindsOf("files")),
    command: (kind) => `snapshot restore ${snapshotOf(kind)} --in-place --yes`,
    cells: cells({ ...nothing, files: copied() }),
  },
  {
    name: "snapshot remove",
    isConcurrent: true,
    command: (kind) =>
      `snapshot remove ${target(kind)} ${kind === "template" || kind === "secondary" ? "base" : "good"} ${confirm}`,
    destination: inSnapshot("good"),
    cells: cells(withSnapshots(removed), {
      template: refused("SNAPSHOT_IN_USE", /protected/),
      secondary: readOnly,
    }),
  },
  {
    name: "snapshot purge",
    isConcurrent: true,
    // The earlier operations have erased the share's files, and a purge spares held snapshots.
    prepare: async () =>
      void (await table.host.sh(`microceph share set docs --expect-mass-changes true
        if microceph snapshot list docs | grep -q held; then microceph snapshot release docs ${confirm}; fi`)),
    command: (kind) => `snapshot purge ${target(kind)} ${confirm}`,
    destination: inSnapshot("scheduled-"),
    cells: cells(withSnapshots(removed), { secondary: readOnly }),
  },
];

/** The OSDs 1 to 3 are the hard disks of n1, and the OSDs 4 to 6 are the SSDs of n2. */
const moves: Operation[] = [
  {
    name: "pool set-rf",
    command: (kind) => `pool set-rf --size 2 ${dataPoolOf(kind)} ${confirm}`,
    settle: () => untilPlaced(replicatedPools, (osds) => osds.length === 2),
    cells: cells(everything(kept()), { erasureCoded: notReplicated, borrowing: notReplicated }),
  },
  {
    name: "pool set-class",
    prepare: async () => {
      const cluster = new LabCluster(lab);
      await cluster.run("n1", "pool", "set-class", "--default", "--class", "hdd", "--yes");
      await lab.add("n2");
      await cluster.formed(["n1", "n2"]);
      await cluster.run("n2", "waitready", "--timeout", "180");
      await cluster.run("n2", "disk", "add", "loop,1G,3", "--class", "ssd");
    },
    command: () => "pool set-class --default --class ssd --yes",
    settle: () => untilPlaced(dataPools, (osds) => osds.every((osd) => osd > 3)),
    cells: cells(everything(kept())),
  },
  {
    name: "pool convert",
    prepare: async () => void (await table.host.sh("microceph pool set-class --default --class any --yes")),
    command: (kind) => `pool convert ${dataPoolOf(kind)}`,
    settle: () => untilPlaced(replicatedPools, (osds) => osds.length === 4),
    cells: cells(everything(kept()), { erasureCoded: notReplicated, borrowing: notReplicated }),
  },
];

const removals: Operation[] = [
  {
    name: "s3 bucket remove",
    isConcurrent: true,
    command: (kind) => `s3 bucket remove ${bucketOf(kind).name}`,
    cells: cells({ ...nothing, bucket: refused("BUCKET_NOT_EMPTY", /still holds/) }),
  },
  {
    name: "s3 user remove",
    isConcurrent: true,
    command: (kind) => `s3 user remove ${bucketOf(kind).owner}`,
    cells: cells({ ...nothing, bucket: refused("USER_HAS_BUCKETS", /has buckets/) }),
  },
  {
    name: "s3 bucket remove --delete-objects",
    isConcurrent: true,
    command: (kind) => `s3 bucket remove ${bucketOf(kind).name} --delete-objects --yes-i-really-mean-it`,
    cells: cells({ ...nothing, bucket: removed }, { locked: refused("BUCKET_NOT_EMPTY", /object lock/) }),
  },
  {
    name: "s3 user remove --delete-objects",
    isConcurrent: true,
    command: (kind) => `s3 user remove ${bucketOf(kind).owner} --delete-objects --yes-i-really-mean-it`,
    cells: cells({ ...nothing, bucket: removed }, { locked: refused("USER_HAS_BUCKETS", /object lock/) }),
  },
  {
    name: "connect remove",
    command: (kind) => `connect remove ${kind === "mapped" ? "laptop" : "tv"}`,
    cells: cells(nothing, { folder: kept(), mapped: refused("CLIENT_CONNECTED", /laptop/) }),
  },
  {
    name: "fs remove, while the file system has a share",
    command: () => `fs remove home ${confirm}`,
    cells: cells({ ...nothing, files: refused("USED_BY_SHARE", /docs/) }),
  },
  { name: "share remove", command: () => "share remove docs", cells: cells(nothing, { share: kept() }) },
  {
    name: "share remove --delete-files",
    command: () => `share remove docs --delete-files ${confirm}`,
    cells: cells(nothing, { share: removed }),
  },
  {
    name: "fs remove",
    prepare: async () => void (await table.host.sh("microceph share remove docs")),
    command: () => `fs remove home ${confirm}`,
    cells: cells({ ...nothing, files: removed }),
  },
  {
    name: "pool remove",
    command: (kind) => {
      const place = places[kind];
      return `pool remove ${place.type === "image" ? place.pool.replace(/\/.*/, "") : dataPoolOf(kind)} ${confirm}`;
    },
    cells: cells(
      {
        image: removed,
        files: refused("POOL_NEEDED", /file system/),
        bucket: refused("POOL_NEEDED", /S3 gateways/),
      },
      {
        template: refused("POOL_NEEDED", /vms\/cloned/),
        erasureCoded: refused("POOL_NEEDED", /vms\/borrowing/),
        mapped: refused("POOL_NEEDED", /mapped or open: images\/laptop/),
      },
    ),
  },
];

kernelSuite("every kind of data", () => {
  beforeAll(async () => {
    lab = await Lab.up("kinds", { nodes: 1 });
    const host = new BackupHost(lab, "n1");
    const [client] = await Promise.all([
      lab.client(),
      host.sh("microceph cluster bootstrap; microceph disk add loop,1G,3 --class hdd"),
    ]);
    await host.attachDisk("300M");
    await host.sh(
      "microceph backup target add usb /mnt/usb/backup; microceph backup target set usb --every off --verify-every off",
    );
    await host.useCheapKey("/mnt/usb/backup");
    const data = new DataKinds(lab, "n1", client);
    table = { host, data, originals: await data.create(allKinds) };
    expect(table.originals.cloned.parent).toBe("templates/template@base");
  }, minutes(20).deadlineMs);
  afterAll(() => lab?.down());

  const describeAll = (operations: Operation[]): void => {
    for (const operation of operations) describeOperation(operation, () => table);
  };
  describeAll(snapshotsAndBackups);
  test("a restore into another client's folder uses that folder's namespace", async () => {
    await table.host.sh(`
      microceph connect linux radio --fs home --folder radio --narrow >/dev/null
      microceph snapshot create fs:home gift
      microceph snapshot restore fs:home gift volumes/tv --to volumes/radio/gift
      microceph snapshot remove fs:home gift ${confirm}`);
    const { folder } = await table.data.read({ folder: { ...places.folder, path: "volumes/radio/gift" } });
    expect(folder?.data).toEqual(table.originals.folder.data);
    expect(JSON.stringify(folder).match(/(?<=pool_namespace=)[\w.]+/g)).toContain("folder.radio");
    expect(JSON.stringify(folder)).not.toContain("folder.tv");
  });
  describeAll([...moves, ...removals]);
});
