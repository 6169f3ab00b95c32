// Restores from snapshots and backups on one host, judged by what rbd and Samba's client read afterwards.
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import type { BackupResult, RestoreResult } from "#features/protection/backup/contract.ts";
import type { Capacity } from "#features/storage/capacity/contract.ts";
import type { Restored } from "#features/storage/snapshots/contract.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";

const repository = "/mnt/usb/backup";

rootSuite("restores", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;

  beforeAll(async () => {
    lab = await Lab.up("restores", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    await host.sh("microceph cluster bootstrap; microceph disk add loop,1G,3");
    await host.attachDisk("500M");
    await host.sh(`microceph backup target add usb ${repository}`);
    await host.useCheapKey(repository);
  }, 600_000);
  afterAll(() => lab?.down());

  const restore = (args: string): Promise<Restored> => host.json(`snapshot restore ${args}`);
  const refusal = (args: string): Promise<string> => host.refusal(`microceph snapshot restore ${args}`);

  /** Runs a check while a pool's quota leaves 10 MiB. The pool must have `storedMiB` or more by then. */
  async function withLittleSpace(pool: string, storedMiB: number, check: () => Promise<void>): Promise<void> {
    const stored = await lab.waitFor(
      `Ceph to report the usage of ${pool}`,
      async () => {
        const { pools } = (await lab.get("n1", "/1.0/capacity")) as Capacity;
        const bytes = pools.find((one) => one.pool === pool)?.storedBytes ?? 0;
        return bytes >= storedMiB * 1024 ** 2 && bytes;
      },
      minutes(1),
    );
    await host.sh(`ceph osd pool set-quota ${pool} max_bytes ${Math.ceil(stored) + 10 * 1024 ** 2}`);
    await check().finally(() => host.sh(`ceph osd pool set-quota ${pool} max_bytes 0`));
  }

  describe("of cloned images", () => {
    /** Defines `write IMAGE MIB`, which changes one block. Writing to every object would hide the template. */
    const write = `write() { python3 -c 'import os, rados, rbd, sys
with rados.Rados(conffile="") as ceph, ceph.open_ioctx("vms") as pool, rbd.Image(pool, sys.argv[1]) as image:
    image.write(os.urandom(4096), int(sys.argv[2]) << 20)' "$@"; }`;
    const clone = (name: string, parent = "template"): string => `rbd clone vms/${parent}@base vms/${name}`;
    const resize = (name: string, size: string): string =>
      `rbd resize --no-progress --allow-shrink --size ${size} vms/${name}`;
    /** How each image is created, and what happens to it after its snapshot. */
    const histories = {
      plain: [clone("plain"), "write plain 9"],
      nested: [clone("nested", "middle"), "write nested 13"],
      grown: [`${clone("grown")}; ${resize("grown", "80M")}; write grown 70`, "write grown 9"],
      cut: [`${clone("cut")}; ${resize("cut", "10M")}; ${resize("cut", "64M")}`, "write cut 13"],
      shrunk: [clone("shrunk"), resize("shrunk", "6M")],
      flattened: [clone("flattened"), "rbd flatten --no-progress vms/flattened"],
      coded: [`${clone("coded")} --data-pool coded`, "write coded 9"],
    };
    const names = Object.keys(histories);
    let original: Record<string, string>;

    async function checksums(suffix: string): Promise<Record<string, string>> {
      const lines = await host.sh(
        `for name in ${names.join(" ")}; do echo $name=$(rbd export --no-progress vms/$name${suffix} - | cksum); done`,
      );
      return Object.fromEntries(lines.match(/.+/g)?.map((line) => line.split("=")) ?? []);
    }
    const forEach = (command: string): Promise<string> =>
      host.sh(`for name in ${names.join(" ")}; do ${command}; done`);

    beforeAll(async () => {
      await host.sh(`${write}
        microceph pool create vms --pg-num 4
        ceph osd erasure-code-profile set small k=2 m=1 crush-failure-domain=osd
        ceph osd pool create coded 4 4 erasure small; ceph osd pool set coded allow_ec_overwrites true
        ceph osd pool application enable coded rbd
        head -c 16M /dev/urandom >/run/disk; truncate -s 64M /run/disk; rbd import --no-progress /run/disk vms/template
        publish() { rbd snap create --no-progress vms/$1@base; rbd snap protect vms/$1@base; }
        publish template; ${clone("middle")}; write middle 5; publish middle
        ${Object.entries(histories)
          .map(([name, [creation]]) => `${creation}; write ${name} 1`)
          .join("\n")}`);
      original = await checksums("");
      await forEach("microceph snapshot create image:vms/$name good");
      await host.sh("microceph backup run");
      await host.sh([write, ...Object.values(histories).map(([, later]) => later)].join("\n"));
    }, 600_000);

    it("refuses a copy that the pool cannot store, and counts the template's data but no holes", async () => {
      await withLittleSpace("coded", 4, async () => {
        expect(await refusal("image:vms/coded good")).toMatch(/about 16\.\d+ MiB.*RESTORE_REFUSED/s);
      });
      await withLittleSpace("vms", 64, async () => {
        expect(await host.refusal("microceph backup restore image:vms/plain")).toMatch(
          /about [12]\d\.\d+ MiB/,
        );
      });
      expect(await host.sh("rbd ls vms")).not.toContain("restore");
    });

    it("restores the template's data to a new image", async () => {
      await forEach("microceph snapshot restore image:vms/$name good --to $name-copy");
      expect(await checksums("-copy")).toEqual(original);
    });

    it("makes the new image independent and sparse, and keeps its data pool", async () => {
      for (const name of names) {
        const info = JSON.parse(await host.sh(`rbd info --format json vms/${name}-copy`));
        expect(info.parent, name).toBeUndefined();
        expect(info.data_pool, name).toBe(name === "coded" ? "coded" : undefined);
        expect(info.objects, name).toBeGreaterThanOrEqual(16);
        const stored = `rados -p ${info.data_pool ?? "vms"} ls | grep -c ${info.block_name_prefix}`;
        expect(Number(await host.sh(stored)), name).toBeLessThanOrEqual(5);
      }
      expect(await forEach("rbd children --all vms/$name@good")).toBe("");
    });

    it("restores the template's data in place", async () => {
      await forEach("microceph snapshot restore image:vms/$name good --in-place");
      expect(await checksums("")).toEqual(original);
    });

    it("restores the template's data from a backup", async () => {
      await forEach("microceph backup restore image:vms/$name --as $name-back");
      expect(await checksums("-back")).toEqual(original);
    });
  });

  describe("of shares", () => {
    let smb: SmbClient;
    const write = (file: string, text: string): Promise<void> => smb.write("alice", "docs", file, text);
    const read = (file: string): Promise<string> => smb.read("alice", "docs", file).catch(() => "missing");
    /** A file's data, resource fork and named stream. */
    const streamsOf = async (file: string): Promise<string[]> => [
      await read(file),
      await read(`${file}:AFP_Resource`),
      await read(`${file}:note`),
    ];
    const whole = ["data", "fork", "stream"];
    const filesOf = (share: string): Promise<string> =>
      host.inFiles(share, "find . -type f -exec cksum {} + | sort");
    const incidents = async (): Promise<string[]> =>
      ((await lab.get("n1", "/1.0/incidents")) as Incident[]).map(({ code }) => code);
    async function fromBackup(path: string): Promise<string> {
      const { restored } = await host.json<RestoreResult>(`backup restore docs --path '${path}'`);
      return restored[0]?.to.replace("share:docs/", "") ?? "";
    }
    /** macOS and Linux send this name for `Café?.txt`. */
    const mapped = "Caf\u00e9\uf025.txt";
    let healthy: string;

    beforeAll(async () => {
      smb = new SmbClient(lab, "n1", (await lab.node("n1")).ip);
      await addUser(lab, "n1", "alice");
      await host.sh(`microceph backup target set usb --exclude 'image:*'
        microceph share create docs --recycle-bin none; microceph share create small --quota 30M --recycle-bin none
        microceph share create unix --nfs --client 127.0.0.1
        head -c 10M /dev/urandom >/run/a; head -c 10M /dev/urandom >/run/b`);
      await smb.run("alice", "docs", "mkdir Work");
      await write("Work/Report.txt", "data");
      await write("Work/Report.txt:AFP_Resource", "fork");
      await write("Work/Report.txt:note", "stream");
      await write("Work/plain.txt", "plain");
      await write(`Work/${mapped}`, "coffee");
      await smb.run("alice", "small", "mkdir d; put /run/a d/a; put /run/b d/b");
      await host.inFiles("unix", "echo upper >Makefile; sync Makefile");
      healthy = await filesOf("small");
      await host.sh(
        `for share in docs small unix; do microceph snapshot create $share good; done; microceph backup run`,
      );
    }, 600_000);

    it("refuses a restore that the cluster cannot store", async () => {
      await smb.run("alice", "small", "rm d/a; rm d/b");
      const { data_pool: pool } = JSON.parse(
        await host.sh("ceph fs subvolume info shares small --group_name microceph-shares"),
      );
      await withLittleSpace(pool, 20, async () => {
        for (const command of ["snapshot restore small good --in-place", "backup restore small --path d"])
          expect(await host.refusal(`timeout 60 microceph ${command}`), command).toMatch(
            /20\.00 MiB.* pool /,
          );
      });
      expect(await host.inFiles("small", "find . -mindepth 1")).toBe("./d\n");
    });

    it("restores a file with its resource fork beside the original, to a new path, and from a backup", async () => {
      await write("Work/Report.txt:AFP_Resource", "damaged");
      expect.soft(await streamsOf((await restore("docs good Work/Report.txt")).restored_to)).toEqual(whole);
      await restore("docs good Work/Report.txt --to new/copy.txt");
      expect.soft(await streamsOf("new/copy.txt")).toEqual(whole);
      expect.soft(await streamsOf(`${await fromBackup("Work/Report.txt")}/Work/Report.txt`)).toEqual(whole);
    });

    it("restores a resource fork in place, and removes one that the snapshot lacks", async () => {
      await write("Work/plain.txt:AFP_Resource", "stale");
      const session = await smb.connect("alice", "docs");
      const handle = /fnum (\d+)/.exec(await session("open Work/Report.txt:AFP_Resource"))?.[1];
      expect
        .soft(await refusal("docs good work/report.txt --in-place").catch(String))
        .toContain("RESTORE_REFUSED");
      await session(`close ${handle}`);
      for (const file of ["Report.txt", "plain.txt"]) await restore(`docs good Work/${file} --in-place`);
      expect.soft(await streamsOf("Work/Report.txt")).toEqual(whole);
      expect(await smb.run("alice", "docs", "allinfo Work/plain.txt")).not.toContain("AFP_Resource");
    });

    it("finds a path in a client's spelling", async () => {
      const typed = "\\WORK\\cafe\u0301?.TXT";
      const { restored_to: to } = await restore(`docs good '${typed}' --to 'work\\what?.txt'`);
      expect(to).toBe("Work/what\uf025.txt");
      expect(await read(to)).toBe("coffee");
      expect(await read(`${await fromBackup(typed)}/Work/${mapped}`)).toBe("coffee");
    });

    it("leaves one good file in place of a damaged one in another case", async () => {
      await host.inFiles("docs", "rm -r Work");
      await smb.run("alice", "docs", "mkdir work");
      await write("work/report.txt", "damaged");
      await write("work/report.txt:AFP_Resource", "damaged");
      expect
        .soft(await refusal("docs good Work/plain.txt --to WORK/REPORT.TXT").catch(String))
        .toContain("NAME_TAKEN");
      await restore("docs good Work/Report.txt --in-place --yes");
      expect(await streamsOf("work/report.txt")).toEqual(whole);
      expect(await host.inFiles("docs", "LC_ALL=C find [wW]* | LC_ALL=C sort")).toBe(
        "work\nwork/._Report.txt\nwork/Report.txt\n",
      );
      await restore("docs good --in-place");
      expect(await host.inFiles("docs", "ls -d [wW]*; cat Work/plain.txt")).toBe("Work\nplain");
    });

    it("keeps names of another case apart on a share without SMB", async () => {
      await host.inFiles("unix", "rm Makefile; echo lower >makefile; sync makefile");
      expect(await refusal("unix good makefile")).toContain("NOT_FOUND");
      await restore("unix good --in-place");
      expect(await host.inFiles("unix", "cat Makefile makefile")).toBe("upper\nlower\n");
    });

    it("checks the quota first after ransomware, and fits when it deletes the encrypted files", async () => {
      await smb.run("alice", "small", "put /run/b d/a.locked; put /run/a d/b.locked");
      const encrypted = await filesOf("small");
      expect
        .soft(await refusal("small good --in-place"))
        .toMatch(/30\.00 MiB.*40\.00 MiB.*RESTORE_REFUSED.*--delete/s);
      // A restore from a backup relies on Ceph's figure for the usage, which lags some seconds behind the writes.
      const info = "ceph fs subvolume info shares small --group_name microceph-shares";
      await expect
        .poll(async () => JSON.parse(await host.sh(info)).bytes_used, { timeout: 60_000, interval: 1_000 })
        .toBe(20 * 2 ** 20);
      expect.soft(await host.refusal("microceph backup restore small --path d")).toMatch(/quota.*40\.00 MiB/);
      expect(await filesOf("small")).toBe(encrypted);
      expect(await host.sh("microceph snapshot list small")).not.toContain("before-restore");
      const { deleted, safety_snapshot: safety } = await restore("small good --in-place --delete");
      expect([deleted, await filesOf("small")]).toEqual([2, healthy]);
      await restore(`small ${safety} --in-place --delete`);
      expect(await filesOf("small")).toBe(encrypted);
    });

    it("replaces a file of which the quota cannot hold two versions", async () => {
      await host.sh(
        "cat /run/a /run/b >/run/large; cat /run/b /run/a >/run/encrypted; microceph share set small --quota none",
      );
      await smb.run("alice", "small", "deltree d; put /run/large large");
      const original = await filesOf("small");
      await host.sh("microceph snapshot create small large");
      await smb.run("alice", "small", "put /run/encrypted large");
      await host.sh("microceph share set small --quota 30M");
      await restore("small large --in-place");
      expect(await filesOf("small")).toBe(original);
    });

    it("deletes nothing that a client writes meanwhile, and reports a restore that stops halfway", async () => {
      await host.inFiles("unix", "mkdir many; cd many; head -c 600K /dev/urandom | split -b 4K; sync *");
      await host.sh("microceph snapshot create unix many");
      await host.inFiles(
        "unix",
        "rm many/*; mkdir z; echo old | tee z/edited z/extra; sync z/*; ls ../.snap >/run/snapshots",
      );
      const request = { target: "unix", snapshot: "many", in_place: true, delete: true };
      const written = host.inFiles(
        "unix",
        `until ls ../.snap | grep -vxFf /run/snapshots | grep -q before-restore; do sleep 0.02; done
        echo new | tee z/edited z/created; sync z/edited z/created
        timeout 60 sh -c 'until [ -e many/xab ]; do sleep 0.02; done'`,
      );
      const { body } = await lab.api("n1", "POST", "/1.0/snapshots/restore", request, 60_000);
      await written;
      await lab.api("n1", "POST", `/1.0/jobs/${(body as { metadata: Job }).metadata.id}/cancel`, {});
      expect((await host.ended("snapshot.restore")).error?.code).toBe("CANCELLED");
      expect(await host.inFiles("unix", "grep . z/*")).toBe("z/created:new\nz/edited:new\n");
      await expect.poll(incidents, { timeout: 60_000, interval: 1000 }).toContain("RESTORE_INCOMPLETE");
      await restore("unix many --in-place");
      await expect.poll(incidents, { timeout: 60_000, interval: 1000 }).not.toContain("RESTORE_INCOMPLETE");
    });
  });

  describe("of files in another data pool", () => {
    beforeAll(async () => {
      await host.sh(`microceph share create photos --nfs --client 127.0.0.1
        microceph backup target set usb --exclude 'image:*'`);
    });

    it("gives a restored directory its quota and its layout, and stores its data in that pool", async () => {
      await host.sh("ceph osd pool create media 1; ceph fs add_data_pool shares media");
      await host.inFiles(
        "photos",
        `mkdir films; until setfattr -n ceph.dir.layout.pool -v media films; do sleep 1; done
        setfattr -n ceph.quota.max_bytes -v 8388608 films; printf scene >films/clip; sync films/clip films`,
      );
      await host.sh("microceph snapshot create photos good");
      await host.inFiles("photos", "rm -r films; sync .");
      await restore("photos good films --to copy");
      await restore("photos good films --in-place");
      for (const directory of ["copy", "films"]) {
        // The first object of a file is named after the file's inode.
        const found = await host.inFiles(
          "photos",
          `cd ${directory}; exec 2>&1; set +e
          for name in quota.max_bytes dir.layout.pool; do getfattr --only-values -n ceph.$name .; echo; done
          rados -p media get $(printf %x $(stat -c %i clip)).00000000 -; echo`,
        );
        expect.soft(found, directory).toBe("8388608\nmedia\nscene\n");
      }
    });

    it("keeps the last good copy of a file whose data pool was deleted", async () => {
      await host.sh("ceph osd pool create extra 1; ceph fs add_data_pool shares extra");
      await host.inFiles(
        "photos",
        `touch 'lost [1]'; until setfattr -n ceph.file.layout.pool -v extra lost*; do sleep 1; done
        echo precious >>'lost [1]'; sync lost*`,
      );
      const good = await host.json<BackupResult>("backup run");
      await host.inFiles("photos", "chmod 600 lost*; echo later >later; sync .; cd /; umount /run/cephfs");
      await host.sh(`
        ceph fs rm_data_pool shares extra; ceph config set mon mon_allow_pool_delete true
        ceph osd pool rm extra extra --yes-i-really-really-mean-it`);
      for (const _ of [1, 2]) {
        const error = await host.refusal("microceph backup run");
        // Viewers and alerts get this error too.
        expect(error).not.toContain("lost [1]");
        expect(await host.sh(/`(microceph backup list .*?)`/.exec(error)?.[1] ?? "false")).toMatch(
          new RegExp(`lost \\[1.*data pool \\d+ was deleted.*${good.id}`, "s"),
        );
      }
      const restic = `restic -r ${repository} --no-lock`;
      expect(await host.sh(`${restic} ls latest --tag share:photos`)).toMatch(/^(?!.*lost).*later/s);
      await host.sh(`microceph backup restore photos --backup ${good.id} --path 'lost [1]'`);
      expect(await host.inFiles("photos", "cat restored-*/lost*")).toBe("precious\n");
      await host.inFiles("photos", "rm -r lost* later restored-*");
      await host.sh("microceph backup run");
    });
  });
});
