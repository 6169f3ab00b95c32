import { randomBytes } from "node:crypto";
import { existsSync, globSync, readFileSync, rmSync, statfsSync, statSync } from "node:fs";
import { chmod, cp, mkdir, mkdtemp, rm, writeFile } from "node:fs/promises";
import { getPriority, tmpdir } from "node:os";
import { join } from "node:path";
import { execaSync } from "execa";
import { afterAll, beforeAll, describe, expect, it, onTestFinished, type TestContext, vi } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { checkBudget, verifyBackup } from "#features/protection/backup/checking/verify-backup.ts";
import * as disk from "#features/protection/backup/disks/backup-disk.ts";
import { Repository } from "#features/protection/backup/restic/repository.ts";
import * as helper from "#features/protection/backup/restic/required-programs.ts";
import { asFullTarget, findingOf, isFinalRefusal } from "#features/protection/backup/restic/restic-errors.ts";
import { type BackupSource, makeBackup } from "#features/protection/backup/saving/make-backup.ts";
import { absentFileSystems } from "#features/protection/backup/sources/inventory.ts";
import { changePlan } from "#features/protection/backup/targets/change-plan.ts";
import { defaultPlan, targetsIn } from "#features/protection/backup/targets/stored-targets.ts";
import { addTarget } from "#features/protection/backup/targets/targets.ts";
import { isInstalled } from "#process/is-installed.ts";
import { createCheapRepository } from "#test/support/cheap-restic-key.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { type Refusal, serveBucket } from "#test/support/s3-mock.ts";

const host = "ours";
const { signal } = new AbortController();
const typed = "Grüße aus Köln 2026";
const misread = Buffer.from(typed, "latin1").toString();
const capMessage = "Cannot download file, download bandwidth or transaction (Class B) cap exceeded.";

describe.skipIf(!isInstalled("restic"))("faults of a backup target, with restic", { timeout: 60_000 }, () => {
  let base: string;
  let original: string;

  function use<T>(url: string, work: (repository: Repository) => Promise<T>, state = "state"): Promise<T> {
    const kind = url.startsWith("s3:") ? "s3" : "directory";
    const secrets = { passphrase: misread, access_key: "access", secret_key: "hidden", region: "us-east-1" };
    return Repository.use({ location: { kind, url }, secrets, directory: join(base, state), signal }, work);
  }
  const check = (url: string, state?: string): Promise<unknown> =>
    use(url, (repository) => verifyBackup({ repository, host, part: "all", report() {} }), state);
  const write = (url: string): Promise<unknown> =>
    use(url, (one) => one.run({ argv: one.restic("backup", "--stdin") }, { input: "new" }));

  /** A copy of the repository, and its largest file, which holds data and no directories. */
  async function copy(): Promise<{ directory: string; pack: string }> {
    const directory = await mkdtemp(join(base, "copy-"));
    await cp(original, directory, { recursive: true });
    const [pack = ""] = globSync(`${directory}/data/*/*`).sort((a, b) => statSync(b).size - statSync(a).size);
    await chmod(pack, 0o600);
    return { directory, pack };
  }

  async function mount({ skip }: TestContext, name: string, ...args: string[]): Promise<string> {
    const point = join(base, name);
    await mkdir(point);
    if (execaSync("mount", ["-n", ...args, point], { reject: false }).failed) skip("this user cannot mount");
    onTestFinished(() => void execaSync("umount", ["-n", point]));
    return point;
  }

  beforeAll(async () => {
    base = await mkdtemp(join(tmpdir(), "target-faults-"));
    original = join(base, "repository");
    await createCheapRepository(original, misread);
    await writeFile(join(base, "file"), randomBytes(100_000));
    const source: BackupSource = {
      source: "fs:a",
      definition: { kind: "fs", name: "a" },
      save: async ({ repository, restic, onMessage }) => {
        await repository.run({ argv: [...restic, "file"] }, { cwd: base, onMessage });
        return { path: "/file", samples: [] };
      },
    };
    const inventory = {
      sources: [source],
      users: [],
      s3Users: [],
      failures: [],
      absent: absentFileSystems([], []),
    };
    await use(original, (repository) =>
      makeBackup({
        ...{ repository, host, clusterName: "home", keep: "7d", resumed: null, now: Date.now, signal },
        ...{
          dueSince: null,
          layout: "single" as const,
          stageBytes: 2 ** 30,
          onCatalog() {},
        },
        inventory: async () => inventory,
        remember() {},
        report() {},
        async confirm() {},
      }),
    );
  }, 120_000);
  afterAll(() => rm(base, { recursive: true, force: true }));

  it.for([
    [{ status: 403, code: "AccessDenied", message: capMessage }, "download limit is reached"],
    [{ status: 403, code: "CapExceeded", message: capMessage }, "download limit is reached"],
    [{ status: 403, code: "AccessDenied", message: "Der Tarif ist aufgebraucht" }, "Der Tarif"],
  ] as const)("does not take a refused download for damage: %j", async ([refusal, cause]) => {
    const { directory, pack } = await copy();
    using bucket = await serveBucket(directory, (_, key) =>
      key !== "" && pack.endsWith(key) ? refusal : null,
    );
    await expect(check(bucket.url)).rejects.toMatchObject({
      code: expect.not.stringMatching("DAMAGED"),
      message: expect.stringContaining(cause),
      data: { wasDownloading: true },
    });
  });

  it.for([
    ["a changed byte", (pack: string) => writeFile(pack, readFileSync(pack).fill(0, 500, 510))],
    ["a truncated file", (pack: string) => writeFile(pack, readFileSync(pack).subarray(0, 500))],
    ["a missing file", (pack: string) => rm(pack)],
    [
      "a missing index",
      (pack: string) => Promise.all(globSync(join(pack, "../../../index/*")).map((one) => rm(one))),
    ],
  ] as const)("reports %s as damage", async ([, damage]) => {
    const { directory, pack } = await copy();
    await damage(pack);
    await expect(check(directory)).rejects.toMatchObject({ code: "BACKUP_DAMAGED" });
  });

  it("checks without a cache on a nearly full system disk, and names a full one", async (context) => {
    const state = await mount(context, "full", "-t", "tmpfs", "-o", "size=1m", "state");
    await writeFile(join(state, "filler"), Buffer.alloc(2 ** 20));
    expect(await check(original, "full")).toMatchObject({ read: "all" });
    const { directory } = await copy();
    await expect(
      use(directory, (one) => one.run({ argv: one.restic("backup", "--stdin") }, { input: "new" }), "full"),
    ).rejects.toThrow("system disk is full");
  });

  it("gives up cached files while it runs, to leave the monitor a tenth of the disk", async (context) => {
    const state = await mount(context, "small", "-t", "tmpfs", "-o", "size=1m", "state");
    const watch = async (repository: Repository): Promise<void> => {
      const data = join(repository.workDirectory, "cache/check/repository/data/aa");
      await mkdir(data, { recursive: true });
      for (const digit of "0123456789")
        await writeFile(join(data, digit.repeat(64)), Buffer.alloc(96 * 1024));
      await vi.waitUntil(() => statfsSync(state).bavail >= statfsSync(state).blocks / 10, 10_000);
      expect(existsSync(join(data, "9".repeat(64)))).toBe(true);
    };
    await use(original, watch, "small");
  });

  it("names a read-only disk at once, and still checks it", async (context) => {
    const point = await mount(context, "read-only", "-o", "bind,ro", original);
    await expect(write(point)).rejects.toMatchObject({
      code: "BACKUP_TARGET_UNREACHABLE",
      message: expect.stringContaining("The backup disk is read-only"),
    });
    expect(await check(point)).toMatchObject({ read: "all" });
  });

  it.for<Refusal>([
    { status: 403, code: "QuotaExceeded", message: "" },
    { status: 400, code: "XMinioAdminBucketQuotaExceeded", message: "Bucket quota exceeded" },
  ])("takes $code for a full target at once", async (refusal) => {
    using bucket = await serveBucket(original, (method) =>
      ["PUT", "DELETE"].includes(method) ? refusal : null,
    );
    expect(await write(bucket.url).catch((error: unknown) => asFullTarget(error, bucket.url))).toMatchObject({
      code: "BACKUP_TARGET_FULL",
      message: expect.stringContaining("its quota is exceeded"),
    });
  });

  it.for<[Refusal, string]>([
    [{ status: 400, code: "ExpiredToken", message: "The provided token has expired." }, "credentials"],
    [{ status: 403, code: "InvalidAccessKeyId", message: "" }, "credentials"],
    [{ status: 403, code: "AccessDenied", message: "Access Denied" }, "denied"],
    [{ status: 403, code: "AccessDenied", message: "User: Zoë is not authorized to perform this" }, "denied"],
    [{ status: 403, code: "RequestTimeTooSkewed", message: "" }, "clock"],
  ])("names the cause of %j", async ([refusal, kind]) => {
    using bucket = await serveBucket(original, () => refusal);
    // Without a region, restic's first request is a GET, whose answer has a text.
    const secrets = { passphrase: misread, access_key: "access", secret_key: "hidden" };
    const options = {
      location: { kind: "s3", url: bucket.url },
      secrets,
      directory: join(base, "state"),
      signal,
    } as const;
    await expect(Repository.use(options, (one) => one.id())).rejects.toMatchObject({
      data: { fault: { kind } },
    });
    await expect(use(bucket.url, (one) => one.id())).rejects.toMatchObject({
      data: { fault: { kind: refusal.status === 403 ? "denied" : kind } },
    });
  });

  it("stops a check of archived objects, and reports no damage", async () => {
    const message = "The operation is not valid for the object's storage class";
    using bucket = await serveBucket(original, (_, key) =>
      key.startsWith("data/") ? { status: 403, code: "InvalidObjectState", message } : null,
    );
    await expect(check(bucket.url)).rejects.toMatchObject({
      code: "BACKUP_TARGET_UNREACHABLE",
      data: { fault: { kind: "archived" } },
    });
  });

  it("runs its programs at a low priority, as the first to be killed", async () => {
    const lines: string[] = [];
    const argv = ["sh", "-c", "nice; cat /proc/self/oom_score_adj; kill -KILL $$"];
    const running = use(original, (one) => one.run({ argv }, { onOutput: (line) => lines.push(line) }));
    await expect(running).rejects.toThrow("ran out of memory");
    expect(lines).toEqual([String(Math.min(19, getPriority() + 10)), "1000"]);
  });

  it("reads a smaller part of a repository whose tenth exceeds the budget", async () => {
    const packs = globSync(`${original}/data/*/*`).length;
    const budgetBytes = (packs * 16 * 2 ** 20) / 50;
    expect(
      await use(original, (repository) =>
        verifyBackup({ repository, host, part: 70, budgetBytes, report() {} }),
      ),
    ).toMatchObject({ read: "1/64" });
  });

  describe("target add", () => {
    function cluster() {
      // These repositories are on the system disk, and no test mounts CephFS.
      const spies = [
        vi.spyOn(disk, "requireBackupDisk").mockResolvedValue(async () => undefined),
        vi.spyOn(helper, "requirePrograms").mockResolvedValue(),
      ];
      for (const spy of spies) onTestFinished(() => spy.mockRestore());
      const self = `12D3KooW${"a".repeat(44)}`;
      const services: Record<string, unknown> = {};
      const member = partialMember({
        self,
        options: { cluster: { id: "12345678" } },
        journal: { members: () => new Map([[self, { name: "n1", handle: "n1" }]]), entries: () => [] },
        document: {
          view: () => ({ services, labels: {}, nodes: {} }),
          setService: (key, value) =>
            value === null ? delete services[key] : Object.assign(services, { [key]: value }),
        },
      });
      const ceph = {
        setSecret: vi.fn(async (_key: string, _value: string) => undefined),
        secret: async () => null,
        removeSecret: async () => undefined,
      };
      const daemon = { settings: { name: "n1", stateDir: base }, now: Date.now };
      const call = { cluster: member, ceph, daemon, signal } as unknown as Parameters<typeof addTarget>[1];
      const add = (url: string, passphrase = misread) => addTarget({ name: "usb", url, passphrase }, call);
      return { member, ceph, add };
    }

    it("opens a repository with a misread passphrase from the paper copy, but creates none", async () => {
      const { ceph, add } = cluster();
      await expect(add(join(base, "new"))).rejects.toThrow("not valid UTF-8");
      expect(existsSync(join(base, "new"))).toBe(false);
      await add(original, typed);
      const stored = Buffer.from(ceph.setSecret.mock.calls[0]?.[1] ?? "", "base64").toString();
      expect(JSON.parse(stored)).toEqual({ passphrase: misread });
    });

    it("keeps the schedule when disks are swapped, even if a swap is interrupted", async () => {
      const { member, ceph, add } = cluster();
      const { directory } = await copy();
      await add(directory);
      changePlan(member, "usb", { at: "05:00", keep: "3y", confirmed: true }, 0);
      rmSync(directory, { recursive: true });
      await createCheapRepository(directory, misread);
      ceph.setSecret.mockRejectedValueOnce(new MicrocephError("DEADLINE_EXCEEDED", "no answer"));
      await expect(add(directory)).rejects.toThrow("no answer");
      expect((await add(directory)).plan).toMatchObject({ at: "05:00", keep: "3y" });
      changePlan(member, "usb", { every_seconds: 3600, keep: "7d", confirmed: true }, 0);
      rmSync(directory, { recursive: true });
      await cp(original, directory, { recursive: true });
      expect((await add(directory)).plan).toMatchObject({ at: "05:00", every_seconds: 3600, keep: "7d" });
      expect(targetsIn(member)).toHaveLength(1);
    });
  });
});

it("budgets only the checks of a server, and less under a bandwidth limit", () => {
  expect(checkBudget({ kind: "directory", plan: defaultPlan })).toBeNull();
  expect(checkBudget({ kind: "s3", plan: defaultPlan })).toBe(10 * 2 ** 30);
  expect(checkBudget({ kind: "sftp", plan: { ...defaultPlan, limit_bytes: 100_000 } })).toBe(1_440_000_000);
});

it.each([
  ["812.5ms", 'sftp: "Failure" (SSH_FX_FAILURE)', false],
  ["16.31s", 'sftp: "Failure" (SSH_FX_FAILURE)', false],
  ["34.31s", 'sftp: "Failure" (SSH_FX_FAILURE)', true],
  ["1m2.5s", 'sftp: "Failure" (SSH_FX_FAILURE)', true],
  ["812.5ms", "write /mnt/nas/data/00/tmp: disk quota exceeded", true],
  ["1m2.5s", "connection lost", false],
])("stops restic's retries after a pause of %s for %s: %s", (pause, error, isFinal) => {
  const complaint = `Save(<data/1>) returned error, retrying after ${pause}: ${error}`;
  expect(isFinalRefusal("sftp:backup@nas:/srv", complaint)).toBe(isFinal);
});

it.each([
  ['readFull: sftp: "Failure" (SSH_FX_FAILURE)', "missing"],
  ["open /mnt/usb/data/00/00ab: structure needs cleaning", "missing"],
  ["open /mnt/usb/data/00/00ab: bad message", "missing"],
  ["connection lost", "interrupted"],
])("tells an unreadable file from an interrupted download: %s", (error, finding) => {
  expect(findingOf(`Load(<data/00ab>, 100, 0) failed: ${error}`, "/state/backup/")).toBe(finding);
});
