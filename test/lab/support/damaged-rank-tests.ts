// `cluster recover --file-system` on a rank whose objects are overwritten. It joins the cluster of test/long/smb-gateway.test.ts.
import { afterEach, beforeAll, describe, expect, it } from "vitest";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { nodeStateDir } from "#scripts/lab/layout.ts";
import { BackupHost } from "./backup-data.ts";
import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";
import { rootTest } from "./lab-suite.ts";
import type { SmbClient } from "./smb-client.ts";

const patiently = { timeout: 120_000, interval: 1_000 };
const recover = "microceph cluster recover --file-system shares";
const confirmed = `${recover} --yes-i-really-mean-it`;
const rados = "rados -p cephfs.shares.meta";
const header = "200.00000000";
const objectBytes = 2 ** 22;
const client = `import cephfs, json, os
fs = cephfs.LibCephFS(conffile="${nodeStateDir}/conf/ceph.conf")
fs.conf_set("client_oc", "false")
fs.mount()
def write(path, text):
    fd = fs.open(path, "w", 0o644)
    fs.write(fd, text.encode(), 0)
    fs.fsync(fd, 0)
    fs.close(fd)
def read(path):
    try:
        fd = fs.open(path, "r")
    except cephfs.ObjectNotFound:
        return None
    text = fs.read(fd, 0, 100).decode()
    fs.close(fd)
    return text`;

/** The host n1 must have the share `photos` for the user alice. */
export function damagedRankTests(context: () => { lab: Lab; smb: SmbClient }): void {
  const host = (): BackupHost => new BackupHost(context().lab, "n1");
  const sh = (script: string): Promise<string> => host().sh(script);
  const write = (file: string): Promise<void> =>
    context().smb.write("alice", "photos", file, `text of ${file}`);
  const incidents = async (): Promise<Incident[]> =>
    (await context().lab.get("n1", "/1.0/incidents")) as Incident[];
  const damageIncident = async (): Promise<Incident | undefined> =>
    (await incidents()).find(({ code }) => code === "MDS_DAMAGE");
  const overwrite = (object: string, offset = 0): string =>
    `head -c 200 /dev/zero | tr '\\0' '\\377' | ${rados} put ${object} - --offset ${offset}`;

  async function expectFiles(...files: string[]): Promise<void> {
    for (const file of files)
      expect(await context().smb.read("alice", "photos", file)).toBe(`text of ${file}`);
  }

  const journalEnd = async (): Promise<number> =>
    JSON.parse(await sh("ceph tell mds.shares:0 perf dump mds_log")).mds_log.wrpos;
  const flush = (): Promise<string> => sh("ceph tell mds.shares:0 flush journal");

  /** The upper bits of the inode table's version count the repairs that have replaced the table. */
  const inodeGeneration = async (): Promise<bigint> =>
    BigInt(await sh(`${rados} get mds0_inotable /run/inotable; od -An -tu8 -N8 /run/inotable`)) >> 40n;

  const lastDestroyed = async (): Promise<number> =>
    Number(/"last_destroyed": (\d+)/.exec(await sh("ceph tell mds.shares:0 dump snaps"))?.[1]);

  /** Runs Python with a client that caches no data. `top` is the directory `name` in the share. */
  async function inCephFs(name: string, script: string): Promise<string> {
    const share = (await sh("ceph fs subvolume getpath shares photos microceph-shares")).trim();
    const program = `${client}\nname = "${name}"\ntop = f"${share}/{name}"\n${script}\nfs.shutdown()`;
    return context().lab.run("n1", ["python3", "-c", program], minutes(2));
  }

  /** Changes files before and after a snapshot of the whole file system. The last change removes another snapshot. */
  async function changeFiles(name: string): Promise<void> {
    await inCephFs(
      name,
      `fs.mkdirs(f"{top}/deleted", 0o755)
for file in ["deleted/file", "old", "changed"]:
    write(f"{top}/{file}", f"{name} {file}")
fs.link(f"{top}/old", f"{top}/link")
fs.mkdir(f"/.snap/{name}", 0o755)
write(f"{top}/changed", "new text")
fs.rename(f"{top}/old", f"{top}/renamed")
fs.unlink(f"{top}/deleted/file")
fs.rmdir(f"{top}/deleted")
fs.mkdir("/.snap/removed", 0o755)
fs.rmdir("/.snap/removed")`,
    );
  }

  async function expectChanges(name: string): Promise<void> {
    const files = await inCephFs(
      name,
      `files = ["deleted/file", "old", "renamed", "link", "changed"]
print(json.dumps([[read(f"{root}{top}/{file}") for file in files] for root in ["", f"/.snap/{name}"]]))`,
    );
    const old = `${name} old`;
    expect.soft(JSON.parse(files)).toEqual([
      [null, null, old, old, "new text"],
      [`${name} deleted/file`, old, null, old, `${name} changed`],
    ]);
    expect.soft(await sh("ceph tell mds.shares:0 dump snaps")).toContain(`"name": "${name}"`);
    await write(`after-${name}`);
    await expectFiles(`after-${name}`);
  }

  /** Stops the metadata server without a flush, runs the script, and waits until Ceph has found the damage. */
  async function damage(script: string): Promise<void> {
    await expect.poll(damageIncident, patiently).toBeUndefined();
    await sh(`ceph fs fail shares; ${script}; ceph fs set shares joinable true`);
    await expect.poll(() => sh("ceph health detail"), patiently).toContain("fs shares mds.0 is damaged");
  }

  describe("with a damaged rank", () => {
    beforeAll(() => write("first"));
    afterEach(async ({ task }) => {
      if (task.result?.state !== "fail") return;
      const logs = `tail -n 25 ${nodeStateDir}/logs/ceph-mds.*.log | cut -c -250`;
      process.stderr.write(await sh(`microceph status; microceph jobs list; ceph health detail; ${logs}`));
    });

    it("says that the shares are down, discards nothing unasked, and loses nothing if the damage goes away", async () => {
      await damage(`${rados} get ${header} /run/header; ${overwrite(header)}`);
      await expect
        .poll(async () => (await incidents()).filter(({ severity }) => severity === "error"), {
          timeout: 30_000,
        })
        .toMatchObject([
          {
            title: "The file system shares is damaged, so all shares are down.",
            action: { command: recover },
          },
        ]);
      expect(await host().refusal(recover)).toMatch(/can read none of them.*DATA_LOSS_UNCONFIRMED/s);
      await sh(`${rados} put ${header} /run/header`);
      expect(await sh(confirmed)).toContain("Nothing was discarded.");
      await expectFiles("first");
    });

    it("keeps the older files if the whole journal is unreadable", async () => {
      await write("flushed");
      await flush();
      await damage(overwrite(header));
      expect(await sh(confirmed)).toContain("Its journal was discarded");
      await write("last");
      await expectFiles("first", "flushed", "last");
    });

    it("keeps the files and snapshots before an overwritten part of the journal, although microcephd is killed", async () => {
      await flush();
      await write("only-in-journal");
      await sh("microceph snapshot create photos before");
      await changeFiles("journal");
      const position = await journalEnd();
      const generation = await inodeGeneration();
      await write("lost");
      const object = `200.${Math.floor(position / objectBytes)
        .toString(16)
        .padStart(8, "0")}`;
      await damage(`${overwrite(object, position % objectBytes)}; ${rados} get ${object} /run/damaged`);

      const interrupted = sh(confirmed).catch(() => "");
      await expect
        .poll(async () => (await host().jobs()).at(-1)?.step, { ...patiently, interval: 100 })
        .toContain("discarding the rest");
      await context().lab.kill("n1", "daemon");
      await interrupted;
      await context().lab.start("n1");
      const job = await host().ended("fs.recover");
      expect(job).toMatchObject({ error: null, result: { journal_discarded: true, warnings: [] } });

      await write("afterwards");
      await expectFiles("first", "only-in-journal", "afterwards");
      await expectChanges("journal");
      expect.soft(await inodeGeneration()).toBeGreaterThan(generation);
      await sh("microceph snapshot create photos after");
      expect(await sh("microceph snapshot files photos before")).toContain("only-in-journal");
      const { metadata_copy: copy } = job.result as { metadata_copy: string };
      await sh(`ceph osd pool create saved 1; ceph osd pool application enable saved test
        rados -p saved import ${copy}; rados -p saved get ${object} - | cmp - /run/damaged
        rados -p saved listomapkeys 1.00000000 | grep -q volumes`);
    });

    it("keeps the journal and the contents of an open file if the session table is damaged", async () => {
      await changeFiles("sessions");
      await inCephFs(
        "sessions",
        `fs.write(fs.open(f"{top}/open", "w", 0o644), b"never closed", 0)
os._exit(0)`,
      );
      await damage(`${rados} setomapheader mds0_sessionmap overwritten`);
      const output = await sh(confirmed);
      expect.soft(await inCephFs("sessions", 'print(read(f"{top}/open"))')).toBe("never closed\n");
      await expectChanges("sessions");
      expect.soft(output).toMatch(/Its journal was kept.*Mount the file system again/s);
    });

    it("keeps the journal and all snapshots if the snapshot table is damaged", async () => {
      await changeFiles("snapshots");
      const sequence = await lastDestroyed();
      await damage(overwrite("mds_snaptable"));
      const output = await sh(confirmed);
      expect.soft(await lastDestroyed()).toBeGreaterThan(sequence);
      await expectChanges("snapshots");
      expect.soft(output).toContain("Its journal was kept.");
    });

    it("needs no confirmation if the inode table is lost and the pointer to the journal is damaged", async () => {
      await changeFiles("inodes");
      const generation = await inodeGeneration();
      await damage(
        `${rados} rm mds0_inotable; ${rados} -N microceph rm repair; ${overwrite("400.00000000")}`,
      );
      expect(await sh(recover)).toContain("Nothing was discarded.");
      // The new files must not take the inode numbers of older ones.
      expect.soft(await inodeGeneration()).toBeGreaterThan(generation);
      await changeFiles("later");
      await expectChanges("inodes");
      await expectChanges("snapshots");
    });

    rootTest("explains a restore from the backup that works, if it cannot repair", "mounts", async () => {
      await host().attachDisk("100M");
      await sh("microceph backup target add usb /mnt/usb/backup; microceph backup run");
      await damage(overwrite("1.00000000.inode"));
      const advice = await host().refusal(confirmed);
      expect(advice).toContain("FILE_SYSTEM_DAMAGED");
      const commands = [...advice.matchAll(/`(microceph [^`]+)`/g)].map(([, line = ""]) =>
        line.replace("SHARE", "photos").replace("fs remove shares", "$& --yes-i-really-mean-it"),
      );
      expect(commands).toHaveLength(4);
      for (const command of commands) await sh(command);
      await expectFiles("first", "last");
    });
  });
}
