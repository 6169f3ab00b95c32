import { afterAll, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import { BackupHost, signedCurl } from "#test/lab/support/backup-data.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";

const layouts = ["parts", "single"];
const key = encodeURIComponent("a\u2028b\u2029c\u0085d\re");

rootSuite("backups while placement groups are inactive", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let curl: string;

  /** With three OSDs, a pool that requires four replicas is inactive. */
  const setReplicas = (size: number, least: number) =>
    host.sh(`for pool in blocks extra default.rgw.buckets.data; do
      ceph osd pool set $pool size ${size}; ceph osd pool set $pool min_size ${least}; done`);

  beforeAll(async () => {
    lab = await Lab.up("bkoutage", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    await host.attachDisk("400M");
    await host.sh(`
      microceph cluster bootstrap; microceph disk add loop,1G,3; microceph enable rgw
      echo long-secret | microceph user add kid --group kids
      microceph share create bad; microceph share create good; microceph share set good --read-only @kids --all-users true
      microceph pool create vms --pg-num 1; microceph pool create blocks --pg-num 1
      ceph osd pool create extra 1 --autoscale-mode off; ceph fs add_data_pool shares extra
      head -c 10M /dev/urandom >/mnt/data
      rbd import --no-progress --data-pool blocks /mnt/data vms/bad; rbd import --no-progress /mnt/data vms/good`);
    for (const share of ["bad", null])
      await host.inFiles(share, "mkdir in; setfattr -n ceph.dir.layout.pool -v extra in; cp /mnt/data in");
    await host.inFiles("good", "cp /mnt/data .; cd /; umount /run/cephfs");
    const { keys, endpoints } = await host.json<S3User>("s3 user add app");
    curl = `${keys.map(signedCurl).join()} ${endpoints[0]}`;
    await host.sh(`${curl}/bad -X PUT; ${curl}/bad/${key} -T /mnt/data`);
    for (const layout of layouts) {
      await host.sh(`
        microceph backup target add ${layout} /mnt/usb/${layout}
        microceph backup target set ${layout} --every off --verify-every off --layout ${layout} --exclude 'image:blocks/*' --exclude ${layout === "parts" ? "fs:shares" : "share:bad"}`);
      await host.useCheapKey(`/mnt/usb/${layout}`);
    }
  });
  afterAll(() => lab?.down());

  it("fails the unreadable sources, stores the others, and leaves no process", async () => {
    await setReplicas(4, 4);
    const errors = await Promise.all(layouts.map((layout) => host.refusal(`microceph backup run ${layout}`)));
    for (const [index, layout] of layouts.entries()) {
      expect(errors[index], layout).toMatch(/(share:bad|fs:shares) \(nothing could be read .*peered/);
      expect(errors[index], layout).toContain("image:vms/bad (Ceph did not return");
      expect(errors[index], layout).toMatch(/bucket:bad \(.*no S3 gateway answered/);
      const restic = `restic -r /mnt/usb/${layout}`;
      const image = layout === "parts" ? "/disk | tar -xO" : "/disk.img";
      await host.sh(`
        ${restic} dump latest --tag share:good /files/data | cmp - /mnt/data
        ${restic} dump latest --tag image:vms/good ${image} | cmp - /mnt/data`);
      expect(await host.sh(`${restic} snapshots --json`), layout).not.toMatch(
        /"(share:bad|fs:shares|image:vms\/bad|bucket:bad)"/,
      );
    }
    expect(await lab.run("n1", ["ps", "-eo", "args"])).not.toMatch(
      /ceph-fuse|restic|rbd .*export|run_task.py backup/,
    );
  });

  it("stores those sources after the outage, also an object with line separators in its key", async () => {
    await setReplicas(3, 2);
    await Promise.all(
      layouts.map((one) => host.sh(`microceph backup run ${one}; microceph backup verify ${one}`)),
    );
    await host.sh(`
      restic -r /mnt/usb/parts dump latest --tag share:bad /files/in/data | cmp - /mnt/data
      restic -r /mnt/usb/parts dump latest --tag image:vms/bad /disk | tar -xO | cmp - /mnt/data
      microceph backup restore bucket:bad --from parts --as copy; ${curl}/copy/${key} | cmp - /mnt/data`);
  });

  it("keeps a reader from writing after the user has lost its group", async () => {
    const output = await host.sh(`
      microceph share remove good --delete-files --yes-i-really-mean-it
      microceph user set kid --group other --remove-group kids
      microceph backup restore user:kid share:good --from parts`);
    expect(output).toContain("microceph user set kid --group kids --remove-group other");
    const client = `smbclient -s /dev/null //${(await lab.node("n1")).ip}/good -U kid%long-secret -c`;
    await host.sh(`${client} 'get data /mnt/read'; cmp /mnt/read /mnt/data`);
    expect(await host.refusal(`${client} 'put /etc/passwd new' >&2`)).toContain("ACCESS_DENIED");
  });
});
