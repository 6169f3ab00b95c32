// Versioning, quotas and removal of buckets, as an S3 client sees them. Real Ceph.
import { afterAll, beforeAll, expect, it } from "vitest";
import type { S3User } from "#features/access/s3/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { shownLines, typeLines } from "#test/lab/support/manual.ts";

labSuite("S3 buckets", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let alice: Awaited<ReturnType<typeof newUser>>;
  const bucket = (...args: string[]) => cluster.cli("n1", "s3", "bucket", ...args);
  const json = async (...args: string[]) =>
    JSON.parse(await cluster.run("n1", "s3", "bucket", ...args, "--format", "json"));

  /** Returns a client with the user's key. The client returns the gateway's answer, which may be an error. */
  async function newUser(name: string) {
    const user: S3User = JSON.parse(await cluster.run("n1", "s3", "user", "add", name, "--format", "json"));
    const credentials = `${user.keys[0]?.access_key}:${user.keys[0]?.secret_key}`;
    const curl = ["curl", "-sS", "--aws-sigv4", "aws:amz:default:s3", "--user", credentials];
    return (method: string, path: string, ...options: string[]) =>
      lab.run("n1", [...curl, "-X", method, ...options, `${user.endpoints[0]}/${path}`], minutes(1));
  }
  const text = (body: string) => ["-H", "Content-Type: text/plain", "--data-binary", body];

  beforeAll(async () => {
    lab = await Lab.up("buckets", { nodes: 1 });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", "loop,2G,1");
    await cluster.run("n1", "enable", "rgw");
    alice = await newUser("alice");
  });
  afterAll(() => lab?.down());

  it("work as docs/advanced/buckets.md shows", async () => {
    expect(await typeLines(lab, shownLines("advanced/buckets.md"), {})).toEqual([]);
    expect(await json("list")).toEqual([]);
    for (const verb of ["show", "remove"])
      expect((await bucket(verb, "photos")).stderr).toContain("[NOT_FOUND]");
  });

  it("keep an overwritten and deleted object while versioning is on, and after it is turned off", async () => {
    await json("create", "notes", "--owner", "alice");
    expect(await json("set", "notes", "--versioning", "off")).toMatchObject({ versioning: "off" });
    expect(await json("set", "notes", "--versioning", "on")).toMatchObject({ versioning: "enabled" });
    await alice("PUT", "notes/one", ...text("first"));
    await alice("PUT", "notes/one", ...text("second"));
    await alice("DELETE", "notes/one");
    expect(await alice("GET", "notes/one")).toContain("NoSuchKey");
    expect(await json("set", "notes", "--versioning", "off")).toMatchObject({ versioning: "suspended" });
    const versions = [...(await alice("GET", "notes?versions=")).matchAll(/<Version>.*?<VersionId>(.*?)</g)];
    const contents = versions.map(([, id = ""]) =>
      alice("GET", `notes/one?versionId=${encodeURIComponent(id)}`),
    );
    expect(await Promise.all(contents)).toEqual(["second", "first"]);
  });

  it("are removed with their earlier versions only with --delete-objects", async () => {
    expect((await bucket("remove", "notes")).stderr).toMatch(/still holds 2 objects.*BUCKET_NOT_EMPTY/);
    await json("remove", "notes", "--delete-objects", "--yes-i-really-mean-it");
    expect(await alice("GET", "notes")).toContain("NoSuchBucket");
  });

  it("are not reported as removed while a delete marker keeps them", async () => {
    await json("create", "marked", "--owner", "alice");
    await json("set", "marked", "--versioning", "on");
    await alice("PUT", "marked/one", ...text("first"));
    await alice("DELETE", "marked/one");
    const [, id = ""] = /<Version>.*?<VersionId>(.*?)</.exec(await alice("GET", "marked?versions=")) ?? [];
    await alice("DELETE", `marked/one?versionId=${encodeURIComponent(id)}`);
    expect((await bucket("remove", "marked")).stderr).toContain("[BUCKET_NOT_EMPTY]");
    await json("remove", "marked", "--delete-objects", "--yes-i-really-mean-it");
  });

  it("refuse uploads beyond their quota, until it is lifted", async () => {
    await json("create", "small", "--owner", "alice");
    await lab.run("n1", ["sh", "-c", "head -c 2M /dev/urandom >/run/large"]);
    const upload = (name: string) => alice("PUT", `small/${name}`, ...text("@/run/large"));
    await json("set", "small", "--quota", "1 MiB");
    expect(await upload("one")).toContain("QuotaExceeded");
    expect(await json("set", "small", "--max-objects", "1")).toMatchObject({ quota_bytes: 2 ** 20 });
    await json("set", "small", "--quota", "none");
    expect(await upload("one")).toBe("");
    expect(await upload("two")).toContain("QuotaExceeded");
    expect((await bucket("show", "small")).stdout).toContain("has reached its quota");
    expect(await json("set", "small", "--max-objects", "none")).toMatchObject({ quota_objects: null });
    expect(await json("set", "small", "--quota", "1G")).toMatchObject({ quota_objects: null });
    expect(await upload("two")).toBe("");
  });

  it("of a tenant are kept apart from another user's bucket with the same name", async () => {
    const tina = await newUser("acme$tina");
    await tina("PUT", "small");
    await tina("PUT", "small/one", ...text("of the tenant"));
    expect(await json("set", "acme/small", "--versioning", "on", "--quota", "2G")).toMatchObject({
      owner: "acme$tina",
      versioning: "enabled",
      quota_bytes: 2 ** 31,
    });
    expect((await bucket("list", "--format", "csv")).stdout).toMatch(/^acme\/small,/m);
    await json("remove", "acme/small", "--delete-objects", "--yes-i-really-mean-it");
    expect(await tina("GET", "small")).toContain("NoSuchBucket");
    expect(await json("show", "small")).toMatchObject({
      objects: 2,
      versioning: "off",
      quota_bytes: 2 ** 30,
    });
  });

  it("with object lock keep their versioning and their objects", async () => {
    await alice("PUT", "locked", "-H", "x-amz-bucket-object-lock-enabled: true");
    await alice("PUT", "locked/one", ...text("evidence"));
    expect((await bucket("set", "locked", "--versioning", "off")).stderr).toContain("uses object lock");
    expect((await bucket("remove", "locked", "--delete-objects", "--yes-i-really-mean-it")).stderr).toContain(
      "uses object lock",
    );
    expect(await alice("GET", "locked/one")).toBe("evidence");
  });
});
