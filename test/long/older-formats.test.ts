// The release of each format creates a cluster and stores data. The current version then replaces it on all members at
// once, or on one member alone. The tests of each suite run in order.
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { BackupResult } from "#features/protection/backup/contract.ts";
import { checkout, nodeStateDir } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { conditionTexts } from "#test/lab/support/extra-networks.ts";
import { trio } from "#test/lab/support/healthy-trio.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import {
  cephOf,
  commandsOf,
  inReleasedFormat,
  latestRelease,
  type ReleasedCommit,
  releasedBinary,
  releasedCommits,
  stopDaemon,
  updateAllAtOnce,
  useVersion,
} from "#test/lab/support/released.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";
import { newestFormat, oldestFormat } from "#version/formats.ts";

const text = "what must not be lost";
const trialMark = `${nodeStateDir}/host-task/trial`;
const soon = <T>(look: () => Promise<T>) => expect.poll(look, { timeout: 180_000, interval: 1000 });

let lab: Lab;
let members: readonly string[];
let cluster: LabCluster;
let host: BackupHost;
/** Null for the formats 1 and 2, which had no shares, users or backups. */
let household: { readonly smb: SmbClient; readonly backup: string } | null;

const formatOn = async (node: string) => (await lab.mesh(node)).cluster?.format?.inForce;
const reasonsOn = async (node: string) => (await cluster.journal(node)).map(({ reason }) => reason);
const incidentsOn = async (node: string) => (await lab.cephStatus(node)).incidents ?? [];

async function restart(node: string, version: ReleasedCommit | "current"): Promise<void> {
  await stopDaemon(lab, node);
  useVersion(version);
  await lab.start(node).finally(() => useVersion("current"));
}

/** Declares a suite whose lab runs the release. */
function withRelease(title: string, commit: ReleasedCommit, nodes: number, tests: () => void): void {
  rootSuite(title, "mounts", () => {
    beforeAll(async () => {
      useVersion(commit);
      members = trio.slice(0, nodes);
      const ceph = cephOf[commit];
      await run("sh", [join(checkout, "scripts/lab/tree.sh"), ceph], { deadlineMs: 400_000 });
      const up = (): Promise<Lab> => Lab.up("formats", { nodes, ceph });
      lab = await (nodes === 1 ? inReleasedFormat(up, 5) : up());
      cluster = new LabCluster(lab);
      host = new BackupHost(lab, "n1");
    });
    afterEach(({ task }) => {
      if (task.result?.state === "fail") process.stderr.write(lab.logs(25));
    });
    afterAll(async () => {
      useVersion("current");
      await lab?.down();
    });
    tests();
  });
}

async function storeData(commit: ReleasedCommit): Promise<void> {
  const hasShares = commit !== "b3edead" && commit !== "d72783f";
  if (members.length === 3) await cluster.formedWithDisks(trio);
  else {
    // The first three releases refuse a pool on a single OSD.
    const osds = releasedCommits.indexOf(commit) < 3 ? 3 : 1;
    // b3edead answers before it has found Ceph's programs, and refuses to bootstrap until then.
    await lab.waitFor(
      "the bootstrap",
      () => host.sh("microceph cluster bootstrap").then(() => true),
      minutes(3),
    );
    await Promise.all([cluster.formed(members), host.sh(`microceph disk add loop,2G,${osds}`)]);
  }
  await host.sh(`microceph pool create data --pg-num 4
    printf '${text}' | rados -p data put kept -
    ceph auth get-or-create client.laptop mon 'allow r' osd 'allow r pool=data' >/run/keyring
    microceph mesh setting set grace.service 777`);
  household = null;
  if (!hasShares) return;
  const { ip } = await lab.node("n1");
  const vip = members.length === 3 ? ip.replace(/\d+$/, "100") : null;
  await addUser(lab, "n1", "alice");
  if (vip === null) await host.sh("microceph enable smb --target n1");
  await host.sh(
    `microceph share create photos --user alice ${vip === null ? "--no-vip" : `--vip ${vip}/24`}`,
  );
  const smb = new SmbClient(lab, "n2", vip ?? ip);
  await writeFile(smb, "beach");
  await host.attachDisk("200M");
  await host.sh(`microceph backup target add usb /mnt/usb/backup
    microceph ${commandsOf(commit).setBackupTarget} usb --every off --verify-every off --exclude 'fs:*'`);
  await host.useCheapKey("/mnt/usb/backup");
  household = { smb, backup: (await host.json<BackupResult>("backup run")).id };
  await cluster.settled("n1");
}

/** Waits while the gateway starts or moves. */
async function writeFile(smb: SmbClient, name: string): Promise<void> {
  const write = (): Promise<boolean> => smb.write("alice", "photos", name, text).then(() => true);
  await lab.waitFor(`the share to accept ${name}`, write, { ...minutes(3), everyMs: 1000 });
}

async function expectServing(): Promise<void> {
  expect(await host.sh("rados --id laptop --keyring /run/keyring -p data get kept -")).toBe(text);
  if (household === null) return;
  await writeFile(household.smb, "probe");
  expect(await household.smb.read("alice", "photos", "beach")).toBe(text);
}

async function expectWhole(): Promise<void> {
  for (const node of members) await soon(() => formatOn(node)).toBe(newestFormat);
  await cluster.holder("n2");
  await cluster.settled("n1");
  await expectServing();
  expect(await cluster.run("n2", "mesh", "setting", "list")).toMatch(/grace\.service\W+777\b/);
  if (household === null) return;
  await host.sh(`microceph backup restore share:photos --backup ${household.backup} --as earlier`);
  const { smb } = household;
  await soon(() => smb.try("alice", "earlier", "ls")).toContain("beach");
  expect(await smb.read("alice", "earlier", "beach")).toBe(text);
  await host.sh("microceph backup run");
}

// Two members and as few OSDs as possible keep the six suites quick.
for (const [index, commit] of releasedCommits.entries())
  withRelease(`a cluster in format ${index + 1}, of the release ${commit}`, commit, 2, () => {
    it("stores data", () => storeData(commit));

    it("keeps serving without microcephd, and opens whole when all members are updated at once", async () => {
      // The keys of this release reach all shares.
      const hasWideKey = commit === "9f8c854";
      if (hasWideKey) await host.sh("microceph connect linux old");
      const daemons = members.map((node) => cluster.daemons(node));
      await Promise.all(members.map((node) => stopDaemon(lab, node)));
      await expectServing();
      await updateAllAtOnce(lab, members);
      await expectWhole();
      for (const [at, node] of members.entries())
        expect([...cluster.daemons(node)], node).toEqual(expect.arrayContaining([...(daemons[at] ?? [])]));
      if (!hasWideKey) return;
      const reports = () => conditionTexts(lab, "n1", "CLIENT_REACHES_SHARES");
      await soon(reports).toHaveLength(1);
      await host.sh(/run: (microceph connect .*)$/.exec((await reports()).join())?.[1] ?? "false");
      await soon(reports).toEqual([]);
    });
  });

withRelease("one member of a cluster of the release ab3db65", "ab3db65", 3, () => {
  it("stores data", () => storeData("ab3db65"));

  it("is not joined by a fresh node of this version, which says why", async () => {
    useVersion("current");
    await lab.add("n4");
    await soon(() => reasonsOn("n1")).toContainEqual(expect.stringContaining("refused to join"));
    await soon(async () => (await lab.mesh("n4")).self).toMatchObject({
      state: "fresh",
      waitingFor: expect.stringContaining("on n1, n2, n3 is too old"),
    });
    await lab.kill("n4", "all");
  });

  it("refuses a package on trial, and runs the release again", async () => {
    await host.sh(`mkdir -p ${nodeStateDir}/host-task; touch ${trialMark}`);
    await expect(restart("n1", "current")).rejects.toThrow("FORMAT_TOO_OLD");
    await restart("n1", "ab3db65");
    await host.sh(`rm ${trialMark}`);
    await cluster.formed(trio);
  });

  it("names the outdated members if it is updated alone, and leaves them working", async () => {
    const daemons = [...cluster.daemons("n1")];
    await restart("n1", "current");
    const advice = "Upgrade MicroCeph Mesh on n2 and n3 by hand";
    await soon(async () => JSON.stringify(await incidentsOn("n1"))).toContain(advice);
    const onN2 = async (...args: string[]): Promise<string> =>
      (await lab.exec("n2", [releasedBinary("ab3db65", "microceph"), ...args], minutes(1))).stdout;
    const status = (await cluster.cli("n1", "status")).stderr;
    process.stdout.write(status);
    expect(status.replace(/\s+/g, " ")).toContain(advice);
    await soon(async () => lab.logs(200)).toContain("Upgrade MicroCeph Mesh on n2, n3 by hand");

    await cluster.holder("n2", ({ name }) => name !== "n1");
    await cluster.run("n1", "mesh", "setting", "set", "grace.monitor", "888");
    await expectServing();
    expect(await formatOn("n2")).toBe(5);
    const settings = await onN2("mesh", "setting", "list");
    expect([settings.includes("777"), settings.includes("888")]).toEqual([true, false]);
    expect([...cluster.daemons("n1")]).toEqual(expect.arrayContaining(daemons));
    await expect(restart("n1", "ab3db65")).rejects.toThrow("STATE_TOO_NEW");
    await lab.start("n1");
  });

  it("has a majority when the next member is updated, and names one that was offline and returns", async () => {
    await lab.kill("n3", "all");
    await restart("n2", "current");
    await cluster.holder("n1");
    await soon(() => reasonsOn("n1")).toContain(`the cluster switched to format ${oldestFormat}`);
    await restart("n3", "ab3db65");
    await soon(() => incidentsOn("n1")).toContainEqual(
      expect.objectContaining({ id: "version:n3", code: "MEMBER_OUTDATED" }),
    );
    await expectServing();
    expect(await formatOn("n1")).toBe(oldestFormat);
  });

  it("is whole when the last member is updated", async () => {
    await restart("n3", "current");
    await cluster.formed(trio);
    await cluster.seated("n1", 3);
    await expectWhole();
    expect(await cluster.run("n3", "mesh", "setting", "list")).toMatch(/grace\.monitor\W+888\b/);
    expect(JSON.stringify(await incidentsOn("n1"))).not.toContain("too old");
  });
});

withRelease(`a cluster of the release ${latestRelease} that is held in format 5`, latestRelease, 1, () => {
  it("refuses a package on trial until the hold is reset", async () => {
    await host.sh(`microceph cluster bootstrap; mkdir -p ${nodeStateDir}/host-task; touch ${trialMark}`);
    await expect(restart("n1", "current")).rejects.toThrow("microceph mesh setting reset format");
    await restart("n1", latestRelease);
    await host.sh(`rm ${trialMark}; microceph waitready; microceph mesh setting reset format`);
    await soon(() => formatOn("n1")).toBe(oldestFormat);
    await host.sh(`touch ${trialMark}`);
    await restart("n1", "current");
    await cluster.holder("n1");
    expect(await formatOn("n1")).toBe(oldestFormat);
  });
});
