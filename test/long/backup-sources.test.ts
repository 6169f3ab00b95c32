import { afterAll, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import type { RestoreResult } from "#features/protection/backup/contract.ts";
import { BackupHost, signedCurl } from "#test/lab/support/backup-data.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { damageAndRepair } from "#test/support/repaired-repository.ts";

const repository = "/mnt/usb/backup";

rootSuite("the sources of a backup in the layout single", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let curl: string;
  let url: string;

  const restic = (...args: string[]) => host.sh(`cd /mnt; restic -r ${repository} ${args.join(" ")}`);
  const checksum = (command: string) => host.sh(`${command} | sha256sum`);

  beforeAll(async () => {
    lab = await Lab.up("bksrc", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    await host.attachDisk("200M");
    await host.sh(`
      microceph cluster bootstrap; microceph disk add loop,1G,3; microceph share create photos; microceph enable rgw
      microceph pool create vms --pg-num 4; head -c 20M /dev/urandom >/mnt/disk; truncate -s 66M /mnt/disk
      rbd import --no-progress /mnt/disk vms/disk; microceph backup target add usb ${repository}
      microceph backup target set --every off --verify-every off --exclude 'fs:*' --layout single`);
    await host.useCheapKey(repository);
    await host.inFiles("photos", "echo original >letter; sync letter");
    const { keys, endpoints } = await host.json<S3User>("s3 user add app");
    const guest = (await host.json<S3User>("s3 user add guest")).keys.map(signedCurl).join();
    [curl, url] = [keys.map(signedCurl).join(), endpoints[0] ?? ""];
    const statement = {
      Effect: "Allow",
      Principal: { AWS: ["arn:aws:iam:::user/guest"] },
      Action: "s3:PutObject",
    };
    const rules = {
      policy: JSON.stringify({
        Version: "2012-10-17",
        Statement: [{ ...statement, Resource: "arn:aws:s3:::docs/*" }],
      }),
      cors: "<CORSConfiguration><CORSRule><AllowedMethod>GET</AllowedMethod><AllowedOrigin>https://example.org</AllowedOrigin></CORSRule></CORSConfiguration>",
      lifecycle:
        "<LifecycleConfiguration><Rule><ID>old</ID><Prefix>in/</Prefix><Status>Enabled</Status><Expiration><Days>30</Days></Expiration></Rule></LifecycleConfiguration>",
    };
    await host.sh(
      "microceph s3 bucket create docs --owner app; microceph s3 bucket set docs --versioning on",
    );
    for (const [kind, text] of Object.entries(rules))
      await host.sh(`printf %s '${text}' >/mnt/rule
        ${curl} -H "content-md5: $(openssl md5 -binary /mnt/rule | base64)" -T /mnt/rule '${url}/docs?${kind}='`);
    await host.sh(`
      ${guest} -T /mnt/disk ${url}/docs/in/large; ${curl} -T /etc/passwd ${url}/docs/in/small; microceph backup run`);
  });
  afterAll(() => lab?.down());

  it("restores a bucket with a second user's object, and with its rules", async () => {
    const { access, skipped } = await host.json<RestoreResult>("backup restore bucket:docs --as copy");
    expect(await checksum(`${curl} ${url}/copy/in/large`)).toBe(await checksum("cat /mnt/disk"));
    expect(access).toEqual([{ source: "bucket:copy", text: expect.stringContaining("user/guest") }]);
    expect(skipped).toMatchObject([{ reason: expect.stringContaining("restored as disabled") }]);
    expect(await host.sh(`for kind in policy cors lifecycle; do ${curl} "${url}/copy?$kind="; done`)).toMatch(
      /s3:::copy\/\*.*example\.org.*<Status>Disabled/s,
    );
    expect(await host.sh("ceph config-key ls")).not.toContain("restoring");
  });

  it("restores one object", async () => {
    const { restored } = await host.json<RestoreResult>("backup restore bucket:docs --path in/small");
    const path = restored[0]?.to.replace("bucket:", "");
    expect(path).toMatch(/^docs\/in\/restored-[\d-]+\/small$/);
    expect(await checksum(`${curl} ${url}/${path}`)).toBe(await checksum("cat /etc/passwd"));
  });

  it("continues a failed restore of an image after a repair, and names what is lost", async () => {
    await host.sh("microceph backup restore image:vms/disk --as whole");
    expect(await checksum("rbd export --no-progress vms/whole -")).toBe(await checksum("cat /mnt/disk"));
    expect(await host.sh("rbd image-meta list vms/whole")).not.toContain("microceph");
    const [{ id }] = JSON.parse(await restic("snapshots --json --tag image:vms/disk"));
    const chunks: string[] = JSON.parse(await restic(`cat tree ${id}:/`)).nodes[0].content;
    // restic reads a few chunks ahead, and stops at once if one is missing. The image ends with chunks of zeros.
    const chunk = chunks[chunks.indexOf(chunks.at(-2) ?? "") - 2] ?? "";
    await damageAndRepair(
      `/proc/${lab.hosts.node("n1").holder}/root${repository}`,
      [chunk],
      async (...args) => {
        if (args[1] !== "snapshots") return restic(...args);
        await host.refusal("microceph backup restore image:vms/disk --as rest");
        const offset = await host.sh(
          `rbd image-meta get vms/microceph-restore-${id.slice(0, 8)} microceph-restored-bytes`,
        );
        expect(Number(offset)).toBeGreaterThan(0);
        return restic(...args, "--forget");
      },
    );
    const text = await host.refusal("microceph backup restore image:vms/disk --as rest");
    const [, first = 0, last = 0] = (/bytes (\d+) to (\d+)/.exec(text) ?? []).map(Number);
    expect(last, text).toBeGreaterThan(first);
    const zeroed = `(head -c ${first} /mnt/disk; head -c ${last + 1 - first} /dev/zero; tail -c +${last + 2} /mnt/disk)`;
    expect(await checksum("rbd export --no-progress vms/rest -")).toBe(await checksum(zeroed));
    expect(await host.sh("rbd ls vms")).toBe("disk\nrest\nwhole\n");
  });

  it("refuses a share whose directory is a symbolic link", async () => {
    await host.sh(
      "mkdir /mnt/outside; microceph backup target set --exclude 'fs:*' --exclude 'image:*' --exclude 'bucket:*'",
    );
    await host.inFiles("photos", 'mv "$PWD" ../moved; ln -s /mnt/outside "$PWD"');
    expect(await host.refusal("microceph backup restore photos")).toContain("symbolic link");
    // Ceph already refuses the snapshot.
    expect(await host.refusal("microceph backup run")).toContain("could not back up share:photos");
    expect(await host.sh("ls -A /mnt/outside")).toBe("");
  });
});
