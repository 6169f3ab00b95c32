// One small machine with S3: MicroCeph's recipes, and deleted objects that fill its disk. Real Ceph.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

labSuite("S3 on a small machine", () => {
  let lab: Lab;
  let cluster: LabCluster;
  const patience = { timeout: 60_000, interval: 2000 };
  const client = `s3() { method=$1 path=$2; shift 2
    curl -fsS --aws-sigv4 aws:amz:default:s3 --user test:secret -H x-amz-content-sha256:UNSIGNED-PAYLOAD \\
      -X $method "$@" http://127.0.0.1:8080/files$path; }`;
  const shell = (script: string): Promise<string> =>
    lab.run("n1", ["sh", "-ec", `exec 2>&1; ${client}\n${script}`], minutes(3));
  const doctor = async (): Promise<string> => (await cluster.cli("n1", "doctor")).stdout.replace(/\s+/g, " ");
  const storedParts = async (): Promise<number> =>
    Number(await shell("rados -p default.rgw.buckets.data ls | grep -c shadow"));
  /** Each object of 64 MiB has a head, and 15 parts that outlive its deletion. */
  const putAndDelete = (count: number): Promise<string> =>
    shell(`for n in $(seq ${count}); do s3 PUT /$n -T /run/large; s3 DELETE /$n; done`);

  beforeAll(async () => {
    lab = await Lab.up("small-s3", { nodes: 1 });
    cluster = new LabCluster(lab);
    await shell("microceph cluster bootstrap; microceph disk add loop,2G,1");
  });
  afterEach(({ task }) => {
    if (task.result?.state === "fail") process.stderr.write(lab.logs());
  });
  afterAll(() => lab?.down());

  it("follows a recipe for MicroCeph, and names the settings that have no effect", async () => {
    expect.soft((await cluster.cli("n1", "enable", "rgw", "--ssl-port", "8443")).stderr).toContain("[USAGE]");
    const output = await shell(`ceph config set client.radosgw.gateway rgw_max_listing_results 77
      microceph enable rgw --port 8080 --ssl-port 8443
      radosgw-admin user create --uid test --display-name test --access-key test --secret secret >/dev/null
      s3 PUT ""`);
    const remedy = "microceph cluster config set rgw_max_listing_results VALUE --section client.rgw";
    expect.soft(output).toContain("serve only HTTP");
    expect.soft(output).toContain(remedy);
    expect.soft(await doctor()).toContain(remedy);
    await shell(`${remedy.replace("VALUE", "77")} --wait`);
    expect.soft(await shell('s3 GET "?max-keys=500"')).toContain("<MaxKeys>77<");
    expect.soft(await doctor()).not.toContain("client.radosgw");
  });

  it("warns at once about locks in a versioned bucket, and about MicroCeph's name for the gateway", async () => {
    const output = await shell(`s3 PUT -versioned; microceph s3 bucket set files-versioned --versioning on
      microceph cluster config set debug_rgw 1 --section client.radosgw.gateway --skip-restart`);
    expect.soft(output).toMatch(/Warning: .*If-None-Match/);
    expect.soft(output).toContain("debug_rgw VALUE --section client.rgw");
  });

  it("names the deleted objects in a full cluster, and frees them with one command", async () => {
    await shell(`head -c 64M /dev/urandom >/run/large
      s3 PUT /original -T /run/large; s3 PUT /renamed -H x-amz-copy-source:files/original; s3 DELETE /original`);
    await putAndDelete(4);
    // An OSD applies no ratio below the nearfull ratio, so the last command makes it full in one step.
    await shell(`ceph osd set-full-ratio 0.14; ceph osd set-backfillfull-ratio 0.13
      ceph osd set-nearfull-ratio 0.12`);
    await expect.poll(doctor, patience).toMatch(/deleted S3 objects still use about 240/i);
    expect.soft(await doctor()).not.toContain("too small");
    expect.soft(await storedParts()).toBe(75);
    await shell("microceph capacity raise-full-ratio");
    await expect.poll(storedParts, patience).toBe(15);
    await expect.poll(doctor, patience).not.toMatch(/deleted S3|ratio is raised|are blocked/i);
    expect(await shell("s3 GET /renamed | cmp - /run/large")).toBe("");
  });

  it("frees them by itself in a nearly full cluster, even after the gateway was disabled", async () => {
    await shell("for level in full backfillfull nearfull; do ceph osd set-$level-ratio 0.95; done");
    await putAndDelete(1);
    await shell("microceph disable rgw");
    expect.soft(await storedParts()).toBe(30);
    await shell("ceph osd set-nearfull-ratio 0.02");
    await expect.poll(storedParts, patience).toBe(15);
  });
});
