// What a restore does to access, and that its order does not matter. Set RESTORE_SEED for another order.
import { mkdtemp, rm } from "node:fs/promises";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { Connection } from "#features/access/connect/contract.ts";
import type { S3User } from "#features/access/s3/contract.ts";
import type { AlertStatus } from "#features/monitoring/alerts/contract.ts";
import type { BackupResult, BackupRow, RestoreResult } from "#features/protection/backup/contract.ts";
import { hash32 } from "#mesh/overlay/hash32.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { BackupHost, signedCurl } from "#test/lab/support/backup-data.ts";
import { clientView } from "#test/lab/support/client-view.ts";
import { LabCluster } from "#test/lab/support/cluster.ts";
import { configureClient, connect } from "#test/lab/support/connected-client.ts";
import { Kubernetes } from "#test/lab/support/kubernetes.ts";
import type { CsiVolume } from "#test/lab/support/kubernetes-objects.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { useVersion } from "#test/lab/support/released.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";

type Key = S3User["keys"][number];

const seed = process.env.RESTORE_SEED ?? "1";
const labelOf = ({ name, fsid }: Connection): string => `${name}-${fsid.slice(0, 8)}`;

rootSuite("restores in any order", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let carried: string;
  let releasedBackup: string;
  let appKey: Key;
  let original: unknown;
  let lostCluster: string;
  let volumes: Record<string, CsiVolume>;

  const smb = async (): Promise<SmbClient> => new SmbClient(lab, "n1", (await lab.node("n1")).ip);
  const bobWrites = async (): Promise<string> => (await smb()).try("bob", "photos", "mkdir by-bob");
  const newS3User = async (name: string): Promise<Key> =>
    (await host.json<S3User>(`s3 user add ${name}`)).keys[0] ?? expect.fail("no key");
  const s3 = async (key: Key, path: string, options = ""): Promise<string> =>
    host.sh(`${signedCurl(key)} ${options} http://${(await lab.node("n1")).ip}/${path} 2>&1 || true`);
  const restore = (words: string): Promise<string> =>
    host.sh(`microceph backup restore --from ${carried}/backup --data-only ${words}`);

  async function csi(client: Connection, verb: string, driver: string, words: string): Promise<string> {
    const { conf } = await configureClient(new LabCluster(lab), "n1", client);
    const script = join(checkout, "test/lab/support/csi-volumes.py");
    return host.sh(
      `python3 ${script} ${conf} connect-prod kubernetes-prod ${verb} ${driver} ${labelOf(client)} ${words}`,
    );
  }

  async function everything(): Promise<unknown> {
    const settings = async (name: string): Promise<object> => {
      const { path, instance, used_bytes, endpoints, gateways_fail_over, failover_needs, ...rest } =
        await host.json<Record<string, unknown>>(`share show ${name}`);
      return rest;
    };
    const listing = "-path ./volumes/microceph-shares -prune -o -name '_*' -prune -o";
    return {
      shares: [await settings("photos"), await settings("docs")],
      users: await host.json("user list"),
      photos: await host.describeFiles("photos"),
      docs: await host.inFiles("docs", "cat plan report"),
      outsideShares: await host.inFiles(
        null,
        `find . -mindepth 1 ${listing} -printf '%p %y %U %m\\n' -type f -exec sha256sum {} ';' | sort`,
      ),
      image: await clientView(host, "image:vms/disk"),
      object: await s3(appKey, "files/note"),
      keys: (await host.json<S3User>("s3 user key app")).keys,
    };
  }

  async function newCluster(): Promise<void> {
    lab = await Lab.up("rebuild", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    await host.sh("microceph cluster bootstrap; microceph disk add loop,2G,1; microceph waitready --storage");
  }

  beforeAll(async () => {
    carried = await mkdtemp("/var/tmp/microceph-backup-test-");
    useVersion("9f8c854");
    try {
      await newCluster();
      for (const user of ["alice", "bob"]) await addUser(lab, "n1", user);
      await host.sh(`microceph share create photos; microceph share set photos --read-only bob
        microceph share create docs --user alice --read-only bob`);
      await (await smb()).write("alice", "photos", "beach", "sand");
      await host.inFiles("docs", "echo plan >plan; echo report >report");
      await host.attachDisk("300M");
      await host.sh(
        "microceph backup target add usb /mnt/usb/backup; microceph backup plan usb --every off --verify-every off",
      );
      await host.useCheapKey("/mnt/usb/backup");
      releasedBackup = (await host.json<BackupResult>("backup run")).id;
      await lab.kill("n1", "daemon");
    } finally {
      useVersion("current");
    }
    await lab.start("n1");
    await host.sh(
      "microceph waitready --storage; microceph pool create vms --pg-num 4; microceph enable rgw",
    );
    await host.sh("head -c 2M /dev/urandom | rbd import --no-progress - vms/disk");
    await host.inFiles(null, "mkdir -m 700 notes; echo milk >notes/todo; chown 77 notes");
    const client = await connect(new LabCluster(lab), "n1", "kubernetes", "prod");
    expect(client.confined).toBe(true);
    lostCluster = labelOf(client);
    volumes = {
      rbd: JSON.parse(await csi(client, "create", "rbd", "kubernetes-prod in-rbd")),
      cephfs: JSON.parse(await csi(client, "create", "cephfs", "shares in-cephfs")),
    };
    appKey = await newS3User("app");
    await host.sh(`microceph s3 bucket create files --owner app
      radosgw-admin caps add --uid=app --caps='users=read'`);
    await s3(appKey, "files/note", "-H 'content-type: text/plain' -X PUT -d kept");
    await host.sh(`microceph backup run; cp -a /mnt/usb/backup ${carried}`);
    original = await everything();
    expect(original).toMatchObject({ object: "kept", outsideShares: expect.stringContaining("csi-vol-") });
  }, 900_000);
  afterAll(async () => {
    await lab?.down();
    await rm(carried, { recursive: true, force: true });
  });

  it("restores the bucket of a removed S3 user without that user's keys, until the user is restored too", async () => {
    await host.sh("microceph s3 user remove app --delete-objects --yes-i-really-mean-it");
    const output = await restore("bucket:files");
    expect.soft(await s3(appKey, "files/note")).toContain("403");
    expect(output).toContain("created again with a new key");
    const [newKey = appKey] = (await host.json<S3User>("s3 user key app")).keys;
    expect(await s3(newKey, "files/note")).toBe("kept");
    await host.sh("radosgw-admin user modify --uid=app --max-buckets=7");
    expect(await restore("s3-user:app")).toContain(`work again: ${appKey.access_key}`);
    expect
      .soft(JSON.parse(await host.sh("radosgw-admin user info --uid=app")))
      .toMatchObject({ max_buckets: 7, caps: [] });
    expect([await s3(appKey, "files/note"), await s3(newKey, "files/note")]).toEqual(["kept", "kept"]);
    await host.sh(`radosgw-admin key rm --uid=app --access-key=${appKey.access_key}`);
    expect(await restore("s3-user:app bucket:files")).not.toContain("granted");
    expect(await s3(appKey, "files/note")).toContain("403");
  });

  it("announces a removed SMB user that returns, who still cannot write, and keeps a changed password", async () => {
    await host.sh("microceph user remove bob; echo changed-password | microceph user set-password alice");
    const output = await restore("");
    const client = await smb();
    await expect.poll(() => client.try("bob", "photos", "ls"), { timeout: 60_000 }).toContain("beach");
    expect.soft(await bobWrites()).toContain("NT_STATUS_ACCESS_DENIED");
    expect.soft(output).toMatch(/granted.*user:bob: The user can sign in .* can read photos/s);
    expect(await client.try("alice", "photos", "ls")).toContain("NT_STATUS_LOGON_FAILURE");
  });

  it("keeps the user lists of an urgent share that a new cluster restores from a backup of the release", async () => {
    await lab.down();
    await newCluster();
    // The new cluster's pools and file system get other IDs than the lost cluster's.
    await host.sh(`for pool in first second; do ceph osd pool create $pool 1; done
      ceph fs new first first second --force; ceph fs fail first; ceph fs rm first --yes-i-really-mean-it`);
    const output = await restore(`photos --backup ${releasedBackup}`);
    expect.soft(output).toMatch(/read only for bob.*microceph backup restore user:bob/s);
    expect(await host.json("share show photos")).toMatchObject({ read_only_users: ["bob"] });
  });

  it("gives the same result in any order, and never lets the read-only user write", async () => {
    const steps = ["docs --path plan", "user:bob", "'user:*'", "fs:shares", "'image:*'", "bucket:files"];
    steps.sort((a, b) => hash32(seed, a) - hash32(seed, b));
    for (const words of [...steps, ""]) {
      const output = await restore(words).catch(String);
      expect.soft(output, words).toContain(" from the backup ");
      if (words === "bucket:files") expect.soft(output).toContain(`work again: ${appKey.access_key}`);
      expect.soft(await bobWrites(), `after ${words}`).toMatch(/NT_STATUS_(?!OBJECT_NAME_COLLISION)/);
    }
    await host.inFiles("docs", "test -f restored-*/plan");
    expect.soft(await everything(), steps.join(", ")).toEqual(original);
    expect(await (await smb()).read("bob", "photos", "beach")).toBe("sand");
    expect(
      await host.json<RestoreResult>(`backup restore --from ${carried}/backup --data-only`),
    ).toMatchObject({
      restored: [],
      access: [],
    });
    expect(await host.json("backup target list")).toEqual([]);
  });

  it("lets Kubernetes find its volumes again, with a key that is still confined", async (test) => {
    const client = await connect(new LabCluster(lab), "n1", "kubernetes", "prod");
    expect(client.confined).toBe(true);
    const kubernetes = await Kubernetes.start(test);
    await kubernetes.installOperator();
    await kubernetes.installDrivers("ceph-csi-driver");
    await kubernetes.addVolumes(volumes);
    const before = await kubernetes.list("pv");
    expect.soft(await kubernetes.run(client.script)).toContain(`export CSI_LOST_CLUSTER=${lostCluster}`);
    expect.soft(await kubernetes.list("pv")).toEqual(before);
    await kubernetes.run(client.script, { CSI_LOST_CLUSTER: lostCluster });
    await kubernetes.untilBound();
    const moved = await kubernetes.list("pv");
    expect(moved).toHaveLength(2);
    for (const [index, { metadata, spec }] of moved.entries()) {
      const handle = spec?.csi?.volumeHandle ?? "";
      expect(await csi(client, "read", metadata.name, handle)).toBe(`in-${metadata.name}`);
      expect(spec).toMatchObject({
        ...before[index]?.spec,
        csi: { nodeStageSecretRef: { name: labelOf(client) } },
      });
    }
  });
});

rootSuite("the settings of a lost cluster", "mounts", () => {
  const repository = "/mnt/usb/backup";
  const plan = { every_seconds: 31_536_000, keep: "3d,5y", exclude: ["bucket:*"] };
  let lab: Lab;
  let host: BackupHost;
  let carried: string;
  let releasedBackup: string;
  let currentBackup: string;

  const restore = (words: string): Promise<RestoreResult> =>
    host.json(`backup restore --from ${repository} ${words}`);
  const names = async (list: string): Promise<string[]> =>
    (await host.json<{ name: string }[]>(list)).map(({ name }) => name);
  const channels = async (): Promise<string[]> =>
    (await host.json<AlertStatus>("alert list")).channels.map(({ name }) => name);
  const repositoryFiles = async (): Promise<string[]> =>
    (await host.sh(`find ${repository} -type f | sort`)).trim().split("\n");

  /** The host has a backup disk, and a server on port 8099 that logs the path of each request. */
  async function newCluster(): Promise<void> {
    lab = await Lab.up("settings", { nodes: 1 });
    host = new BackupHost(lab, "n1");
    await host.sh(`cat >/run/receiver.py <<'END'
from http.server import BaseHTTPRequestHandler, HTTPServer
class Handler(BaseHTTPRequestHandler):
    def do_GET(self):
        self.rfile.read(int(self.headers.get("content-length", 0)))
        self.send_response(204)
        self.end_headers()
    do_POST = do_GET
HTTPServer(("127.0.0.1", 8099), Handler).serve_forever()
END
      setsid python3 /run/receiver.py >/run/requests 2>&1 </dev/null &
      microceph cluster bootstrap; microceph disk add loop,2G,1; microceph waitready --storage`);
    await host.attachDisk("300M");
  }

  beforeAll(async () => {
    carried = await mkdtemp("/var/tmp/microceph-backup-test-");
    useVersion("9f8c854");
    try {
      await newCluster();
      await addUser(lab, "n1", "alice");
      await host.sh(`microceph share create photos
        microceph mesh admission closed
        microceph snapshot policy set photos --keep 24h,7d,4w,6mo
        microceph alert add hook --webhook http://127.0.0.1:8099/secret-path
        microceph alert add alive --heartbeat http://127.0.0.1:8099/heartbeat
        echo annas-long-password | microceph account add anna
        microceph backup target add usb ${repository}
        microceph backup plan usb --every 365d --keep 3d,5y --exclude 'bucket:*' --verify-every off`);
      await host.inFiles("photos", "echo sand >beach");
      await host.useCheapKey(repository);
      releasedBackup = (await host.json<BackupResult>("backup run")).id;
      await lab.kill("n1", "daemon");
    } finally {
      useVersion("current");
    }
    await lab.start("n1");
    await host.sh(`microceph waitready --storage
      echo berts-long-password | microceph account add bert --role viewer`);
    currentBackup = (await host.json<BackupResult>("backup run")).id;
    await host.sh(`cp -a ${repository} ${carried}`);
    await lab.down();
    await newCluster();
    await host.sh(`cp -a ${carried}/backup /mnt/usb; microceph mesh admission auto`);
  }, 600_000);
  afterAll(async () => {
    await lab?.down();
    await rm(carried, { recursive: true, force: true });
  });

  it("are only listed without --yes", async () => {
    const before = await repositoryFiles();
    expect(await host.refusal(`microceph backup restore --from ${repository}`)).toMatch(
      /CONSENT_NEEDED.*--yes.*--data-only/s,
    );
    expect(await names("share list")).toEqual([]);
    const output = await host.sh(`microceph backup restore cluster --from ${repository}`);
    expect(output).toContain(`restore cluster --from ${repository} --backup ${currentBackup} --yes`);
    expect(output).toMatch(/account anna \(administrator\)/);
    expect(output).toContain("microceph mesh admission closed");
    expect(output).not.toContain("secret-path");
    expect([await names("account list"), await names("backup target list"), await channels()]).toEqual([
      [],
      [],
      [],
    ]);
    expect(await repositoryFiles()).toEqual(before);
  });

  it("come back from a backup of the release, although the daemon is killed", async () => {
    const killed = restore(`--backup ${releasedBackup} --yes`).catch(() => null);
    await expect.poll(() => names("account list"), { timeout: 60_000 }).toEqual(["anna"]);
    expect(await names("backup target list")).toEqual([]);
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    await killed;
    const { result, error } = await host.ended("backup.restore");
    expect(error).toBeNull();
    expect(result).toMatchObject({
      access: expect.arrayContaining([
        { source: "account:anna", text: expect.stringContaining("as administrator") },
      ]),
      skipped: expect.arrayContaining([
        expect.objectContaining({ source: "alert:hook", reason: expect.stringContaining("lacks the URL") }),
      ]),
    });
    expect(await host.json("snapshot policy list")).toMatchObject([{ keep: "24h,7d,4w,6mo" }]);
    expect(await host.target("usb")).toMatchObject({ url: repository, plan });
    expect(await host.inFiles("photos", "cat beach")).toContain("sand");
  });

  it("send alerts but no heartbeat, and keep what the owner has changed since", async () => {
    await host.sh(`microceph account remove anna; microceph snapshot policy set photos --keep 48h,7d,4w,6mo
      microceph backup target set usb --keep 1h`);
    const { restored, access } = await restore("cluster --yes");
    expect(restored.map(({ source }) => source).sort()).toEqual(["account:bert", "alert:hook"]);
    expect(access).toMatchObject([{ source: "account:bert" }]);
    expect([await names("account list"), await channels()]).toEqual([["bert"], ["hook"]]);
    expect(await host.json("snapshot policy list")).toMatchObject([{ keep: "48h,7d,4w,6mo" }]);
    expect(await host.target("usb")).toMatchObject({ plan: { keep: "1h" } });
    expect(await host.sh("microceph alert test; cat /run/requests")).toContain("POST /secret-path");
    expect(await restore("cluster --yes")).toMatchObject({ restored: [], access: [] });
  });

  it("let the new cluster back up beside the former cluster's backups", async () => {
    await host.sh("microceph backup run");
    const backups = await host.json<BackupRow[]>("backup list");
    expect(backups.map(({ id, own }) => (own ? "own" : id))).toEqual(["own", currentBackup, releasedBackup]);
  });
});
