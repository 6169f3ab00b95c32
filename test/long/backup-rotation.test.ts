import { afterAll, beforeAll, expect, it } from "vitest";
import type { BackupResult, BackupRow, BackupTarget } from "#features/protection/backup/contract.ts";
import { BackupHost } from "#test/lab/support/backup-data.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

const renewed = "another passphrase";

rootSuite("backup disks that take turns", "block devices", () => {
  let lab: Lab;
  let host: BackupHost;
  let disks: string[];

  const target = async (name: string): Promise<BackupTarget | undefined> =>
    ((await lab.get("n1", "/1.0/backup/targets")) as BackupTarget[]).find((one) => one.name === name);
  const write = (text: string) => host.inFiles("photos", `echo ${text} >letter; sync letter`);
  const dump = (url: string): string =>
    `restic -r ${url} --no-lock dump latest --tag share:photos /files/letter`;
  const untilBackedUp = (name: string, since: Date, count = 1) =>
    lab.waitFor(
      "a backup that nobody has requested",
      async () => {
        const found = await target(name);
        const fresh = found?.disks?.filter((one) => (one.last_success_at ?? "") > since.toISOString());
        return found?.running === null && fresh?.length === count;
      },
      minutes(3),
    );
  async function add(name: string, place: string): Promise<string> {
    const { url } = await host.json<BackupTarget>(`backup target add ${name} ${place}`);
    await host.sh(`microceph backup target set ${name} --every off --verify-every off --exclude 'fs:*'`);
    await host.useCheapKey(url);
    return url;
  }

  beforeAll(async () => {
    lab = await Lab.up("bkturns", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    disks = [await host.attachDisk("80M"), ...(await lab.disk("n1", "600M", 3))];
    await host.sh("microceph cluster bootstrap; microceph disk add loop,1G,3; microceph share create photos");
  });
  afterAll(() => lab?.down());

  it("follows the disks that the owner mounts at one path, also in the middle of a backup", async () => {
    const [a = "", b = ""] = disks;
    const swapTo = (disk: string) => host.sh(`umount -l /mnt/usb; mount ${disk} /mnt/usb`);
    await write("first");
    const url = await add("own", "/mnt/usb/backup");
    const { id } = await host.json<BackupResult>("backup run own");
    await host.sh(`mkfs.ext4 -q ${b}`);
    await swapTo(b);
    await add("own", url);
    await write("second");
    await host.sh("microceph backup run own");
    await swapTo(a);
    expect(await host.json<BackupRow[]>("backup list own")).toMatchObject([{ id }]);
    expect(await host.sh("microceph backup restore photos --from own --path letter")).toContain(
      "has a newer backup",
    );
    expect(await host.inFiles("photos", "cat restored-*/letter")).toBe("first\n");

    await swapTo(b);
    await host.inFiles("photos", "head -c 8M /dev/urandom >large; sync large");
    await host.sh("microceph backup target set own --limit 200K");
    const interrupted = host.refusal("microceph backup run own");
    await host.untilUploading(url);
    await swapTo(a);
    expect(await interrupted).toContain("BACKUP_TARGET_UNREACHABLE");
    await host.sh(
      `microceph backup target set own --limit none; microceph backup run own; microceph backup verify own --all`,
    );
    expect(await host.sh(dump(url))).toBe("second\n");
    expect((await target("own"))?.disks).toMatchObject([{ error: null }, { error: expect.any(String) }]);
    await host.sh("microceph backup target remove own");
    expect(await host.sh("ceph config-key ls")).not.toMatch(/backup.*credentials/);
  });

  it("backs up to two connected disks, and gives a returning disk the new passphrase and a backup", async () => {
    const [, , a = "", b = ""] = disks;
    const urls = [await add("usb", a), await add("usb", b)];
    const [urlOfA = "", urlOfB = ""] = urls;
    await write("third");
    const scheduledAt = new Date();
    await host.sh("microceph backup target set usb --every 60s");
    await untilBackedUp("usb", scheduledAt, 2);
    await host.sh("microceph backup target set usb --every 1d");
    for (const url of urls) expect(await host.sh(dump(url)), url).toBe("third\n");

    const number = await host.sh(`stat -c '%Hr %Lr' ${a}; rm ${a}`);
    const changed = await host.sh(
      `echo '${renewed}' >/mnt/new; microceph backup target set-passphrase usb --passphrase-file /mnt/new`,
    );
    const idOfA = (await target("usb"))?.disks?.find(({ url }) => url === urlOfA)?.id;
    expect(changed).toContain(`the disk ${idOfA} still needs`);
    expect(await host.sh("microceph backup target list")).toMatch(/NEEDS THE OLD/);
    await using web = await WebPage.open(lab, "n1");
    await web.go("Backups");
    await web.sees(`the disk ${idOfA} still needs it`);
    await web.inspect("backup-disks");

    await write("fourth");
    await lab.waitFor(
      "the target to be idle",
      async () => (await target("usb"))?.running === null,
      minutes(1),
    );
    await host.sh("microceph backup target set usb --limit 300K");
    await host.inFiles("photos", "head -c 4M /dev/urandom >large; sync large");
    await lab.api("n1", "POST", "/1.0/backup/targets/usb/run", {});
    await host.untilUploading(urlOfB);
    await lab.kill("n1", "daemon");
    const swappedAt = new Date();
    await host.sh(`rm ${b}; mknod -m 660 ${a} b ${number}`);
    await lab.start("n1");
    await untilBackedUp("usb", swappedAt);
    expect(await host.sh(`RESTIC_PASSWORD='${renewed}' ${dump(urlOfA)}`)).toBe("fourth\n");
    expect(await host.refusal(dump(urlOfA))).toContain("wrong password");
    expect(await host.sh("microceph status 2>&1 || true")).not.toContain("BACKUP_");

    const lost = (await target("usb"))?.disks?.find(({ in_use }) => !in_use)?.id;
    await web.choose("usb", `Remove the disk ${lost}`);
    await web.confirm(`remove ${lost}`);
    expect(await host.refusal(`microceph backup target remove usb --disk ${lost}`)).toContain("has no disk");
    expect((await target("usb"))?.url).toBe(urlOfA);
  });
});
