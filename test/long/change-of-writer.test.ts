// Restores into a share whose stored names differ from those that SMB shows, before and after its writer changes.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Restored } from "#features/storage/snapshots/contract.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";

rootSuite("a share whose writer changes", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let smb: SmbClient;

  const microceph = (line: string): Promise<string> => host.sh(`microceph ${line}`);
  const inShare = (script: string): Promise<string> =>
    host.inFiles("media", `${script}\ncd /; umount /run/cephfs`);
  const restore = (line: string): Promise<Restored> => host.json(`snapshot restore media ${line}`);
  const read = (path: string): Promise<string> => smb.try("alice", "media", `get "${path}" -`);

  /** Expects the files of the NFS client below a directory, once each, and usable by SMB. */
  async function expectConverted(top: string): Promise<void> {
    const files = ["M\u00fcnchen", "Tax\uf022 2025/return", "real\uf022one"];
    const listing = await inShare(`find '${top}' -type f -printf '%P %U %m\\n' | LC_ALL=C sort`);
    expect.soft(listing).toBe(files.map((file) => `${file} 60600 744\n`).join(""));
    for (const file of files) expect.soft(await read(`${top}/${file}`)).toContain("original");
    await smb.run("alice", "media", `mkdir "${top}/Tax\uf022 2025/new"`);
  }

  beforeAll(async () => {
    lab = await Lab.up("writer", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    smb = new SmbClient(lab, "n1", (await lab.node("n1")).ip);
    await host.attachDisk("200M");
    await host.sh("microceph cluster bootstrap; microceph disk add loop,2G,1");
    await addUser(lab, "n1", "alice");
    await microceph("share create media --user alice --no-vip --smb --nfs --nfs-client '*' --writer nfs");
    await inShare(`umask 77; mkdir -p 'home/Tax: 2025'; cd home
      echo original | tee 'Tax: 2025/return' Mu\u0308nchen real:one ../look\ufe55alike; chown -R 1234:1234 .; sync * */* ../*`);
    await microceph("snapshot create media by-nfs");
    await microceph("backup target add usb /mnt/usb/backup");
    await host.useCheapKey("/mnt/usb/backup");
    await microceph("backup target set --every off --verify-every off --exclude 'fs:*'");
    await microceph("backup run");
    await microceph("share set media --writer both --yes");
  });
  afterAll(() => lab?.down());

  it("repairs decomposed accents and a real lookalike", async () => {
    for (const file of ["home/M\u00fcnchen", "look\ufe55alike"])
      expect.soft(await read(file)).toContain("original");
  });

  it("replaces no open file in a folder with a colon, even after the file was moved", async () => {
    const path = "home/Tax\ufe55 2025/draft";
    await smb.write("alice", "media", path, "being edited");
    const session = await smb.connect("alice", "media");
    const handle = /fnum (\d+)/.exec(await session(`open "${path}"`))?.[1];
    try {
      expect
        .soft(await host.refusal("microceph snapshot restore media by-nfs 'home/Tax: 2025' --in-place"))
        .toContain(`open for writing: ${path}`);
      await inShare("mv home/Tax*/draft home/real:one");
      expect.soft((await restore("by-nfs home/real:one --in-place")).skipped).toEqual(["home/real:one"]);
    } finally {
      await session(`close ${handle}`);
    }
    expect(await read("home/real\ufe55one")).toContain("being edited");
  });

  it("restores a snapshot in place with the present owner and spelling", async () => {
    await microceph("share set media --writer smb --yes");
    const undamaged = await inShare("rm home/Tax*/return; stat -c %i home/M*");
    expect.soft((await restore("by-nfs --in-place")).skipped).toEqual([]);
    expect.soft(await inShare("stat -c %i home/M*; ls | grep -c look")).toBe(`${undamaged}1\n`);
    await expectConverted("home");
  });

  it("restores copies from a snapshot in the same way", async () => {
    await expectConverted((await restore("by-nfs home")).restored_to);
    const { restored_to: folder } = await restore("by-nfs 'home/Tax: 2025'");
    expect(await read(`${folder}/return`)).toContain("original");
  });

  it("restores a backup in the same way, as a copy and into the empty share", async () => {
    const output = await microceph("backup restore media --path home");
    await expectConverted(`${/restored-\d[\d-]+/.exec(output)?.[0]}/home`);
    await inShare("rm -r ./*");
    await microceph("backup restore media");
    await expectConverted("home");
  });

  it("restores exactly what a snapshot from after the change has", async () => {
    await inShare("touch u\u0308; chown 7 u\u0308");
    await microceph("snapshot create media by-smb");
    await inShare("rm u\u0308");
    await restore("by-smb u\u0308 --in-place");
    expect(await inShare("stat -c %u u\u0308")).toBe("7\n");
  });

  it("points to the recycle bin if that fills the quota", async () => {
    await microceph("share create small --user alice --no-vip --quota 3M --recycle-bin 7d");
    await smb.write("alice", "small", "film", "x".repeat(2 * 1024 ** 2));
    await microceph("snapshot create small whole");
    await smb.run("alice", "small", "rm film");
    expect(await host.refusal("microceph snapshot restore small whole --in-place")).toMatch(
      /move\s+them\s+back/,
    );
  });

  it("keeps the top directory open to NFS clients that have become the writers", async () => {
    await microceph(
      "share set small --quota none --nfs true --nfs-client '*' --writer nfs --squash root --yes",
    );
    await microceph("snapshot restore small whole --in-place");
    expect(await host.inFiles("small", "stat -c %a . film; cd /; umount /run/cephfs")).toBe("777\n744\n");
  });
});
