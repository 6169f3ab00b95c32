import { randomBytes } from "node:crypto";
import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { execa } from "execa";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { Json } from "#ids/json.ts";
import { isInstalled } from "#process/is-installed.ts";
import { nestedTask, runPythonTask } from "#python/task.ts";
import { FakeS3 } from "#test/support/fake-s3.ts";

describe.skipIf(!isInstalled("ceph"))("the requests of a bucket's backup", { timeout: 60_000 }, () => {
  const large = randomBytes(33 * 1024 ** 2);
  let s3: FakeS3;
  let access: Awaited<ReturnType<FakeS3["start"]>>;
  let cwd: string;

  async function run(task: string, request: Record<string, Json> = {}): Promise<Buffer> {
    const files = { path: "/objects.tar", result_file: "result", checksum_file: "checksums" };
    const { argv, env } = nestedTask({ name: task, request: { ...access, ...files, ...request } });
    await execa("env", argv, { env, cwd, stdout: { file: join(cwd, "output") } });
    return readFile(join(cwd, "output"));
  }

  beforeEach(async () => {
    cwd = await mkdtemp(join(tmpdir(), "bucket-requests-"));
    s3 = new FakeS3();
    access = await s3.start();
  });
  afterEach(async () => {
    s3.stop();
    await rm(cwd, { recursive: true, force: true });
  });

  it("repeats requests after a 503 and a reset, and only the range that was cut off", async () => {
    s3.objects.set("large", large).set("small", Buffer.from("small data"));
    const seen: string[] = [];
    s3.intercept = (key, { headers: { range = "" }, socket }, response) => {
      const isFirst = !seen.includes(key + range);
      seen.push(key + range);
      if (!isFirst || key + range === "large") return false;
      if (key === "") response.writeHead(503).end();
      else if (key === "small") socket.resetAndDestroy();
      else response.writeHead(206, { "content-length": 1000 }).write("cut", () => socket.destroy());
      return true;
    };
    const archive = await run("backup.bucket:export_bucket");
    expect([
      archive.subarray(1536, 1536 + large.length).equals(large),
      archive.includes("small data"),
    ]).toEqual([true, true]);
    expect(seen.filter((one) => one === "large")).toHaveLength(1);
  });

  it("gives up on an object that the gateway never returns", async () => {
    s3.objects.set("blocked", Buffer.from("data"));
    s3.intercept = (key) => key === "blocked";
    await expect(run("backup.bucket:export_bucket", { timeout_seconds: 0.5 })).rejects.toThrow(
      "no S3 gateway answered in time",
    );
  });

  it("never joins two versions of an object", async () => {
    s3.objects.set("large", large);
    s3.intercept = (_, { headers }) => {
      if (headers.range !== undefined) s3.objects.set("large", Buffer.alloc(large.length));
      return false;
    };
    await expect(run("backup.bucket:export_bucket")).rejects.toThrow(
      "replaced or deleted while it was being read",
    );
  });

  it("uses the reader's key for an object that the owner may not read", async () => {
    s3.objects.set("foreign", Buffer.from("foreign data"));
    s3.intercept = (key, { headers }, response) =>
      key === "foreign" && !headers.authorization?.includes("=reader/") && !!response.writeHead(403).end();
    await expect(run("backup.bucket:export_bucket")).rejects.toThrow("the S3 gateway answered HTTP 403");
    const archive = await run("backup.bucket:export_bucket", { reader: { ...access, access_key: "reader" } });
    expect(archive.includes("foreign data")).toBe(true);
  });

  it.each([true, false])(
    "restores a policy only behind its block of public access (accepted: %s)",
    async (isAccepted) => {
      const saved = { publicAccessBlock: "<BlockPublicPolicy>true</BlockPublicPolicy>", policy: "{}" };
      s3.rules = new Map(Object.entries(saved));
      await run("backup.bucket:export_bucket");
      s3.rules.clear();
      s3.intercept = (_, { method, url = "" }, response) => {
        const isBlocked = s3.rules.get("publicAccessBlock") === saved.publicAccessBlock;
        const isRefused = url.includes("policy") ? isBlocked : !isAccepted;
        return method === "PUT" && isRefused && !!response.writeHead(403).end();
      };
      await run("backup.bucket_rules:restore_rules", JSON.parse(await readFile(join(cwd, "result"), "utf8")));
      expect([...s3.rules]).toEqual(isAccepted ? Object.entries(saved) : []);
    },
  );

  it("restores the rules, and disables and announces those that delete objects", async () => {
    const rule = (status: string, action: string): string =>
      `<Rule><Status>${status}</Status>${action}</Rule>`;
    const expiry = "<Expiration><Date>2020-01-01T00:00:00Z</Date></Expiration>";
    const harmless = rule("Enabled", "<AbortIncompleteMultipartUpload/>");
    s3.rules
      .set("policy", "{}")
      .set("cors", "<CORS/>")
      .set("lifecycle", harmless + rule("Enabled", expiry));
    await run("backup.bucket:export_bucket");
    const { rules } = JSON.parse(await readFile(join(cwd, "result"), "utf8"));
    s3.rules.clear();
    const notes: unknown[] = [];
    const task = { name: "backup.bucket_rules:restore_rules", request: { ...access, rules, settings: {} } };
    await runPythonTask({ ...task, onProgress: (note) => notes.push(note) }, { deadlineMs: 60_000 });
    expect(notes).toMatchObject([{ text: expect.stringContaining("restored as disabled") }]);
    const lifecycle = harmless + rule("Disabled", expiry);
    expect(Object.fromEntries(s3.rules)).toEqual({ policy: "{}", cors: "<CORS/>", lifecycle });
  });
});
