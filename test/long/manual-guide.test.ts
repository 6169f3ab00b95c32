// Types the guide's pages about files on one host with real Ceph, and compares the output that they show.
import { readFileSync } from "node:fs";
import { afterAll, beforeAll, expect, it } from "vitest";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { shownLines, type Typed, typeLines } from "#test/lab/support/manual.ts";
import { passwordOf, SmbClient } from "#test/lab/support/smb-client.ts";

/** Removes what differs between two runs: IDs, numbers, units and the plural endings that depend on the numbers. */
function withoutFigures(text: string): string {
  return text.replace(/\b[\da-f]{8}\b|\d+(?:\.\d+)*(?: (?:[KMG]i)?B)?/g, "N").replace(/(N \w+)s\b/g, "$1");
}

/** The lines in a page's blocks of output, except the questions that only a terminal gets. */
function shownOutput(page: string): string[] {
  const text = readFileSync(new URL(`../../docs/${page}`, import.meta.url), "utf8");
  return [...text.matchAll(/^```text\n(.*?)\n```$/gms)]
    .flatMap(([, block = ""]) => block.split("\n"))
    .filter((line) => !line.endsWith("[y/N]"));
}

rootSuite("the owner's guide", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let smb: SmbClient;
  let usbDisk: string;

  async function typePage(page: string, typed: Record<string, Typed>): Promise<void> {
    let printed = "";
    const exec: Lab["exec"] = async (...call) => {
      const result = await lab.exec(...call);
      printed += result.stdout;
      return result;
    };
    expect.soft(await typeLines({ exec }, shownLines(page), typed)).toEqual([]);
    const missing = shownOutput(page).filter(
      (line) => !withoutFigures(printed).includes(withoutFigures(line)),
    );
    expect.soft(missing, printed).toEqual([]);
  }

  beforeAll(async () => {
    lab = await Lab.up("guide", { nodes: 1 });
    const cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,2G,3");
    smb = new SmbClient(lab, "n1", (await lab.node("n1")).ip);
    host = new BackupHost(lab, "n1");
    usbDisk = await host.attachDisk("600M");
    await host.sh("umount /mnt/usb");
  });
  afterAll(() => lab?.down());

  it("manages shares and users", async () => {
    const virtualIp = (await lab.node("n1")).ip.replace(/\d+$/, "100");
    const withPassword = (user: string, args: string): Typed => ({
      as: `echo '${passwordOf(user)}' | microceph user ${args}`,
    });
    await typePage("guide/shares.md", {
      "microceph user add alice": withPassword("alice", "add alice"),
      "microceph user add bob": withPassword("bob", "add bob"),
      "microceph user add carol --group family": withPassword("carol", "add carol --group family"),
      "microceph user set-password alice": withPassword("alice", "set-password alice"),
      "microceph enable ingress --vip dhcp": { as: `microceph enable ingress --vip ${virtualIp}` },
    });
  });

  it("imports a directory in two passes", async () => {
    await host.sh(`microceph share create photos
      mkdir -p /mnt/old-disk/holiday; cd /mnt/old-disk; printf sand >holiday/beach.jpg; printf note >note.txt`);
    const otherSource: Typed = { left: "the tests of imports have servers and disks" };
    const fromDirectory = "microceph share import photos /mnt/old-disk --yes";
    await typePage("guide/import.md", {
      "microceph share import photos smb://alice@old-nas/photos": otherSource,
      "microceph share import photos ssh://alice@old-nas/mnt/tank/photos": otherSource,
      "microceph share import photos /dev/sdb --path Pictures --to 2019": otherSource,
      "microceph share import photos /mnt/old-disk": { as: fromDirectory },
      "microceph share import photos smb://alice@old-nas/photos --move-deleted": {
        as: `${fromDirectory} --move-deleted`,
      },
    });
    expect(await smb.read("alice", "photos", "holiday/beach.jpg")).toBe("sand");
  });

  it("backs up to a disk", async () => {
    const server: Typed = { left: "the tests of backups have servers" };
    await typePage("guide/backup.md", {
      "microceph backup target add usb /dev/sdb": {
        as: `MICROCEPH_PASSPHRASE='written on a piece of paper' microceph backup target add usb ${usbDisk}`,
      },
      "microceph backup target add nas sftp:backup@nas.example.org:/srv/microceph": server,
      "microceph backup target add cloud s3:https://s3.example.org/my-bucket --access-key KEY_ID": server,
    });
  });

  it("gets files back", async () => {
    await typePage("guide/restore.md", {
      "microceph snapshot restore photos before-cleanup --in-place --delete": {
        // The page has restored the same snapshot before, so a terminal would ask.
        as: "microceph snapshot restore photos before-cleanup --in-place --delete --yes",
        first: async () => {
          expect(await host.inFiles("photos", "cat restored-*/holiday/beach.jpg")).toBe("sand");
          await smb.write("alice", "photos", "note.txt", "encrypted");
        },
      },
    });
    expect(await smb.read("alice", "photos", "note.txt")).toBe("note");
  });
});
