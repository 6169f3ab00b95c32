// The speed of our shares on simulated hard disks, against a plain Samba and a plain ganesha on one such disk.
// Both Sambas encrypt.
import { readFileSync } from "node:fs";
import { basename } from "node:path";
import { minutes } from "#test/lab/support/cluster.ts";
import { startPlainGanesha, startPlainSamba } from "#test/lab/support/reference-gateways.ts";
import type { Bench, Comparison } from "./bench.ts";
import { type Place, ShareLab, type Workload } from "./ceph/share-lab.ts";

const largeMib = 128;
const smallFiles = 25;
const folders = { empty: 0, other: 0, listed: 3_000, crowded: 20_000 };

interface Places {
  readonly ours: Place;
  readonly nas: Place;
  /** The same NAS, if it stores every write before it answers. */
  readonly syncing: Place;
}

async function startServers(setup: ShareLab): Promise<Record<"SMB" | "NFS", Places>> {
  const { lab } = setup;
  const [smb, nfs] = [await setup.createShare("smb"), await setup.createShare("nfs")];
  const [disk = ""] = await setup.addHardDisks(1);
  await setup.setSlow(false);
  const server = { name: "plain", host: "n1", port: 4450 };
  const root = await startPlainSamba(lab, server, ["plain", "syncing", "exported"], {
    disk,
    syncing: "syncing",
    encrypts: true,
  });
  await startPlainGanesha(lab, { name: "ganesha", host: "n1", port: 12049 }, `${root}/exported`, "exported");
  const plain = (protocol: Place["protocol"], share: string, port: number): Place => {
    return { protocol, share, port, directory: `${root}/${share}`, isLocal: true };
  };
  // An NFS client commits each file when it closes it, so every NFS server syncs.
  const exported = plain("nfs", "exported", 12049);
  const places = {
    SMB: { ours: smb, nas: plain("smb", "plain", 4450), syncing: plain("smb", "syncing", 4450) },
    NFS: { ours: nfs, nas: exported, syncing: exported },
  };
  const fill = [...new Set(Object.values(places).flatMap((one) => Object.values(one)))].flatMap(
    ({ directory }) =>
      Object.entries(folders).map(
        ([name, files]) => `install -d -m 777 ${directory}/${name}; cd ${directory}/${name}
        for number in $(seq ${files}); do : >photo-$number.jpg; done; cd /`,
      ),
  );
  // Without early replies, each of these files would wait for the journal.
  const earlyReplies = "ceph tell mds.shares:0 config set mds_early_reply";
  await setup.withMount(`${earlyReplies} true; ${fill.join("\n")}; sync; ${earlyReplies} false`);
  // Otherwise the metadata server would store these files' records during the measurements.
  await setup.sh("ceph tell mds.shares:0 flush journal");
  await setup.limitRequests();
  await setup.setSlow(true);
  return places;
}

function comparisonsOf(setup: ShareLab, protocol: string, { ours, nas, syncing }: Places): Comparison[] {
  const turn = (workload: Workload, folder: keyof typeof folders, count: number, scale: number) => {
    return (place: Place) => async () => (await setup.run(place, workload, folder, count)) * scale;
  };
  const write = turn("write_large", "empty", largeMib, 1024 / largeMib);
  const read = turn("read_large", "empty", largeMib, 1024 / largeMib);
  const small = turn("write_small", "empty", smallFiles, 1000 / smallFiles);
  const crowded = turn("write_small", "crowded", smallFiles, 1000 / smallFiles);
  const list = turn("list_as_mac", "listed", folders.listed, 1);
  const second = turn("list_after_other", "other", 2, 1);
  const coldRead = async (): Promise<number> => {
    await setup.sh("ceph tell 'osd.*' cache drop");
    return read(ours)();
  };
  const [osdDisks, nasDisks] = [setup.hardDisks.slice(0, 1), setup.hardDisks.slice(3)];
  const flushes = (place: Place, disks: readonly string[]) =>
    counting(async () => flushesOf(disks), small(place), smallFiles + 1);
  const requests = (work: () => Promise<number>, files: number) =>
    counting(() => mdsRequests(setup), work, files);
  const row = (
    title: string,
    unit: string,
    reference: string,
    rest: Omit<Comparison, "title" | "unit" | "reference">,
  ) => {
    return { title: `${protocol}, ${title}`, unit, reference, ...rest };
  };
  const isSmb = ours.protocol === "smb";
  const dateFirst = row("large write, date first", "s/GiB", "the date last", {
    aim: 1.1,
    ours: turn("copy_as_robocopy", "empty", largeMib, 1024 / largeMib)(ours),
    theirs: turn("copy_as_windows", "empty", largeMib, 1024 / largeMib)(ours),
  });
  return [
    row("large write", "s/GiB", "the NAS", {
      aim: isSmb ? 1.4 : 1.54,
      ours: write(ours),
      theirs: write(nas),
    }),
    ...(isSmb ? [dateFirst] : []),
    row("large read", "s/GiB", "the NAS", { aim: isSmb ? 0.8 : 0.77, ours: coldRead, theirs: read(nas) }),
    row("small file", "ms", "a NAS that syncs", { aim: 2.5, ours: small(ours), theirs: small(syncing) }),
    row("small file", "ms", "the NAS", { ours: small(ours), theirs: small(nas) }),
    row("small file", "flushes per disk", "a NAS that syncs", {
      ours: flushes(ours, osdDisks),
      theirs: flushes(syncing, nasDisks),
    }),
    row("small file", "MDS requests", "", { ours: requests(small(ours), smallFiles + 1) }),
    row("new file among 20,000", "ms", "an empty folder", {
      aim: isSmb ? 1.3 : 1.1,
      ours: crowded(ours),
      theirs: small(ours),
    }),
    row("listing 3,000 files", "s", "the NAS", { aim: 1, ours: list(ours), theirs: list(nas) }),
    row("listing 3,000 files", "MDS requests", "", { ours: requests(list(ours), 1) }),
    row("second client's listing", "s", "the NAS", {
      absoluteAim: 0.5,
      ours: second(ours),
      theirs: second(nas),
    }),
  ];
}

/** Returns a turn that reports by how much `work` raises a counter, divided by `items`. */
function counting(
  read: () => Promise<number>,
  work: () => Promise<number>,
  items: number,
): () => Promise<number> {
  return async () => {
    const before = await read();
    await work();
    return ((await read()) - before) / items;
  };
}

/** The sixteenth field of a block device's statistics counts its flushes (Linux, Documentation/block/stat.rst). */
function flushesOf(disks: readonly string[]): number {
  const fields = disks.map((disk) =>
    readFileSync(`/sys/block/${basename(disk)}/stat`, "utf8")
      .trim()
      .split(/ +/),
  );
  return fields.reduce((sum, one) => sum + Number(one[15]), 0);
}

async function mdsRequests({ cluster }: ShareLab): Promise<number> {
  const command = ["tell", "mds.shares:0", "perf", "dump", "mds", "request"];
  return (await cluster.cephJson<{ mds: { request: number } }>("n1", ...command)).mds.request;
}

async function radosWrite(setup: ShareLab): Promise<number> {
  const output = await setup.sh(
    `rados -p cephfs.shares.data bench 30 write -t 8 --max-objects ${largeMib / 4}`,
  );
  return 1024 / Number(/^Bandwidth \(MB\/sec\): +([\d.]+)/m.exec(output)?.[1]);
}

/** Runs the command that `microceph advise` recommends. It stays in effect, so its comparisons come last. */
async function moveMetadataToFlash(setup: ShareLab): Promise<void> {
  await setup.setSlow(false);
  await setup.sh(`microceph pool set-class --default --class hdd --yes
    microceph disk add --class ssd ${(await setup.lab.disk("n1", "8G", 3)).join(" ")}
    microceph pool set-class cephfs.shares.meta --class ssd --yes`);
  const isClean = async () => /^\d+ pgs: \d+ active\+clean;/.test(await setup.sh("ceph pg stat"));
  await setup.lab.waitFor("the metadata to move", isClean, { ...minutes(5), everyMs: 2000 });
  await setup.setSlow(true);
}

export const bench: Bench = {
  name: "shares-speed",
  about: "files through the SMB and NFS gateways on hard disks, against a plain NAS and rados bench",
  runs: 3,
  warmUps: 1,
  async open() {
    const [setup, places] = await ShareLab.up(startServers);
    let moved: Promise<void> | undefined;
    const onFlash = Object.entries(places).map(([protocol, { ours, syncing }]): Comparison => {
      const small = async (place: Place) =>
        ((await setup.run(place, "write_small", "empty", smallFiles)) * 1000) / smallFiles;
      return {
        title: `${protocol}, small file with metadata on flash`,
        unit: "ms",
        reference: "a NAS that syncs",
        aim: 1.5,
        ours: async () => {
          moved ??= moveMetadataToFlash(setup);
          await moved;
          return small(ours);
        },
        theirs: () => small(syncing),
      };
    });
    const rados: Comparison = {
      title: "rados bench, large write",
      unit: "s/GiB",
      reference: "the NAS",
      ours: () => radosWrite(setup),
      theirs: async () =>
        ((await setup.run(places.SMB.nas, "write_large", "empty", largeMib)) * 1024) / largeMib,
    };
    const rows = Object.entries(places).flatMap(([protocol, one]) => comparisonsOf(setup, protocol, one));
    return { comparisons: [rados, ...rows, ...onFlash], dispose: () => setup.lab.down() };
  },
};
