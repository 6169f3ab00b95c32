import { afterAll, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import type { BackupResult } from "#features/protection/backup/contract.ts";
import { BackupHost, signedCurl } from "#test/lab/support/backup-data.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { damageAndRepair } from "#test/support/repaired-repository.ts";

const repository = "/mnt/usb/backup";
const images = ["vms/disk", "vms/clone", "vms/tenant/striped"];

rootSuite("images and buckets in the layout parts", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let curl: string;
  let url: string;

  const restic = (...args: string[]) => host.sh(`cd /mnt; restic -r ${repository} ${args.join(" ")}`);
  const checksum = (command: string) => host.sh(`${command} | sha256sum`);
  const exported = (image: string) => checksum(`rbd export --no-progress ${image} -`);
  const write = (image: string, size: string) =>
    `rbd bench --io-type write --io-size ${size} --io-total ${size} --io-threads 1 --io-pattern rand ${image} >/dev/null`;

  /** Backs up, and compares each image with what restic and tar alone return. Returns the numbers of parts that were read. */
  async function backUp(): Promise<number[]> {
    await host.sh("microceph backup run");
    for (const image of images) {
      const stored = `restic -r ${repository} dump latest --tag image:${image} /disk | tar -xO`;
      expect(await checksum(stored), image).toBe(await exported(image));
    }
    const snapshots: { tags: string[]; summary: Record<string, number> }[] = JSON.parse(
      await restic("snapshots --json"),
    );
    return [...images.map((image) => `image:${image}`), "bucket:docs"].map((tag) => {
      const { files_new = 0, files_changed = 0 } =
        snapshots.findLast(({ tags }) => tags.includes(tag))?.summary ?? {};
      return files_new + files_changed;
    });
  }

  beforeAll(async () => {
    lab = await Lab.up("bkparts", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    await host.attachDisk("400M");
    await host.sh(`
      microceph cluster bootstrap; microceph disk add loop,1G,3; microceph enable rgw
      microceph pool create vms --pg-num 4; microceph pool create data --pg-num 4; rbd namespace create vms/tenant
      head -c 20M /dev/urandom >/mnt/disk; truncate -s $((42 * 1048576 + 512)) /mnt/disk
      rbd import --no-progress /mnt/disk vms/disk; rbd snap create --no-progress vms/disk@template
      rbd clone --rbd-default-clone-format 2 vms/disk@template vms/clone
      rbd import --no-progress --data-pool data --object-size 1M --stripe-unit 64K --stripe-count 3 /mnt/disk vms/tenant/striped
      microceph backup target add usb ${repository}; microceph backup target set --every off --verify-every off`);
    await host.useCheapKey(repository);
    const { keys, endpoints } = await host.json<S3User>("s3 user add app");
    [curl, url] = [keys.map(signedCurl).join(), `${endpoints[0]}/docs`];
    await host.sh(`
      microceph s3 bucket create docs --owner app; microceph s3 bucket set docs --versioning on
      ${curl} -T /mnt/disk ${url}/in/large; ${curl} -T /etc/passwd '${url}/small[1-20]'`);
  });
  afterAll(() => lab?.down());

  it("reads everything once, and then nothing", async () => {
    expect(await backUp()).toEqual([11, 11, 11, 21]);
    expect(await backUp()).toEqual([0, 0, 0, 0]);
    expect(await host.sh("rbd snap ls vms/clone")).toBe("");
  });

  it("reads only what was written", async () => {
    await host.sh(`
      ${images.map((image) => write(image, "4K")).join("\n")}
      ${curl} -T /etc/group ${url}/small1; ${curl} -X DELETE ${url}/small2
      ${curl} -X PUT -H 'x-amz-copy-source: /docs/small3' -H 'x-amz-metadata-directive: REPLACE' -H 'x-amz-meta-note: new' ${url}/small3`);
    // One set of three striped objects can lie in two parts.
    expect(await backUp()).toEqual([1, 1, expect.toBeOneOf([1, 2]), 2]);
  });

  it("notices a rollback, and the data that a shrunken clone or image has lost", async () => {
    await host.sh(`
      ${write("vms/disk", "4M")}; rbd snap create --no-progress vms/disk@later; ${write("vms/disk", "4M")}
      for image in vms/clone vms/tenant/striped; do
        rbd resize --no-progress --allow-shrink --size 10M $image; rbd resize --no-progress --size 50M $image
      done`);
    await backUp();
    await host.sh("rbd snap rollback --no-progress vms/disk@later; rbd flatten --no-progress vms/clone");
    await backUp();
    await host.sh("microceph backup verify --all");
  });

  it("restores an image, a bucket and one object", async () => {
    await host.sh(`
      microceph backup restore image:vms/disk --as whole; microceph backup restore bucket:docs --as copy
      microceph backup restore bucket:docs --path small1 --as one`);
    expect(await exported("vms/whole")).toBe(await exported("vms/disk"));
    const copy = url.replace(/docs$/, "copy");
    expect(await checksum(`${curl} ${copy}/in/large`)).toBe(await checksum("cat /mnt/disk"));
    expect(await host.sh(`${curl} -I ${copy}/small3`)).toContain("x-amz-meta-note: new");
    expect((await host.sh(`${curl} ${copy}`)).match(/<Key>/g)).toHaveLength(20);
    expect(await host.sh(`${curl} ${url.replace(/docs$/, "one")}`)).toMatch(/<Key>restored-[\d-]+\/small1</);
    const extract = `restic -r ${repository} dump latest --tag bucket:docs /objects | tar -xO | tar -xi --backup=numbered`;
    await host.sh(`mkdir /mnt/out; cd /mnt/out; ${extract}; cmp in/large /mnt/disk; cmp small1 /etc/group
      rbd rm --no-progress vms/whole; microceph backup target set --exclude bucket:copy --exclude bucket:one`);
  });

  it("continues a failed restore of an image after a repair, and loses one part", async () => {
    const { id } = JSON.parse(await restic("snapshots --json --tag image:vms/disk")).at(-1);
    const chunk = JSON.parse(await restic(`cat tree ${id}:/disk/0000/00`)).nodes[3].content[0];
    await damageAndRepair(
      `/proc/${lab.hosts.node("n1").holder}/root${repository}`,
      [chunk],
      async (...args) => {
        if (args[1] === "snapshots") await host.refusal("microceph backup restore image:vms/disk --as rest");
        return restic(...args);
      },
    );
    const [first, end] = [12 * 1024 ** 2, 16 * 1024 ** 2];
    expect(await host.refusal("microceph backup restore image:vms/disk --as rest")).toContain(
      `bytes ${first} to ${end - 1}.`,
    );
    const zeroed = `(head -c ${first} now; head -c ${end - first} /dev/zero; tail -c +${end + 1} now)`;
    expect(await exported("vms/rest")).toBe(
      await checksum(`cd /mnt; rbd export --no-progress vms/disk now; ${zeroed}`),
    );
    await host.sh("rbd rm --no-progress vms/rest");
    await backUp();
  });

  it("restores the backups of one layout after a switch to the other", async () => {
    await host.sh("microceph backup target set --layout single");
    const { id } = await host.json<BackupResult>("backup run");
    const before = await exported("vms/disk");
    expect(await checksum(`restic -r ${repository} dump latest --tag image:vms/disk /disk.img`)).toBe(before);
    await host.sh(`${write("vms/disk", "4K")}; microceph backup target set --layout parts`);
    await backUp();
    await host.sh(`microceph backup restore image:vms/disk --backup ${id} --as earlier`);
    expect(await exported("vms/earlier")).toBe(before);
  });
});
