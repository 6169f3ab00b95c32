// Restores from snapshots and backups on one host, judged by what rbd and Samba's client read afterwards.
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { BackupHost } from "../lab/support/backup-data.ts";
import { Lab } from "../lab/support/lab.ts";
import { rootSuite } from "../lab/support/lab-suite.ts";

rootSuite("restores", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;

  beforeAll(async () => {
    lab = await Lab.up("restores", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    await host.sh("microceph cluster bootstrap; microceph disk add loop,1G,3");
    await host.attachDisk("500M");
    await host.sh("microceph backup target add usb /mnt/usb/backup");
  }, 600_000);
  afterAll(() => lab?.down());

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
});
