// Backup targets on a real OpenSSH server, with restic but without Ceph. The server listens on the loopback interface.
import { type ChildProcess, spawn } from "node:child_process";
import { once } from "node:events";
import { existsSync } from "node:fs";
import { mkdir, mkdtemp, readFile, rename, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { createInterface } from "node:readline";
import { afterEach, beforeEach, expect, it, vi } from "vitest";
import { isMicrocephError, type MicrocephError } from "#errors/microceph-error.ts";
import { readSecrets, storeSecrets, useRepository } from "#features/protection/backup/access.ts";
import type { Repository } from "#features/protection/backup/restic/repository.ts";
import * as programs from "#features/protection/backup/restic/required-programs.ts";
import { asFullTarget } from "#features/protection/backup/restic/restic-errors.ts";
import { credentialsJob } from "#features/protection/backup/targets/credentials-job.ts";
import { targetNamed } from "#features/protection/backup/targets/stored-targets.ts";
import { addTarget, removeTarget, targetRow } from "#features/protection/backup/targets/targets.ts";
import * as cephWait from "#node/ceph-wait.ts";
import { run } from "#scripts/lab/run.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { createCheapRepository } from "#test/support/cheap-restic-key.ts";
import { freePort } from "#test/support/free-port.ts";
import { fakeDaemon } from "#test/unit/features/protection/backup/two-disks.ts";

const passphrase = "a long passphrase";
const clusterKey = "microceph/backup/ssh-key";

rootSuite("faults of an SFTP server", "sshd and mounts", () => {
  let base: string;
  let port: number;
  let sshd: ChildProcess;
  let fake: ReturnType<typeof fakeDaemon>;
  const file = (name: string): string => join(base, name);
  const address = (path: string): string => `sftp://root@127.0.0.1:${port}/${path}`;
  const add = (url: string, name = "nas") => addTarget({ name, url, passphrase }, fake.work);
  const target = () => targetNamed(fake.work.cluster, "nas");

  async function newKey(name: string): Promise<{ private: string; public: string }> {
    await rm(file(name), { force: true });
    await run("ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-C", "test", "-f", file(name)]);
    const [secret = "", shown = ""] = await Promise.all(
      ["", ".pub"].map((end) => readFile(file(name + end), "utf8")),
    );
    return { private: secret, public: shown.trim() };
  }

  async function stopServer(): Promise<void> {
    if (sshd?.kill("SIGKILL")) await once(sshd, "exit");
  }

  async function startServer(sftp = `internal-sftp -d "${file("Zoë Home")}"`): Promise<void> {
    await stopServer();
    const options = [
      ...["ListenAddress=127.0.0.1", "PidFile=none", "StrictModes=no", "PerSourcePenalties=no"],
      ...[`AuthorizedKeysFile=${file("authorized")}`, `Subsystem=sftp ${sftp}`],
    ];
    const args = ["-De", "-f", "/dev/null", "-h", file("host"), "-p", String(port)];
    const child = spawn("/usr/sbin/sshd", [...args, ...options.flatMap((one) => ["-o", one])]);
    sshd = child;
    expect(await once(createInterface({ input: child.stderr }), "line")).toEqual([
      expect.stringContaining("listening"),
    ]);
  }

  async function use<T>(work: (repository: Repository) => Promise<T>): Promise<T> {
    return useRepository(
      fake.work,
      { location: target(), secrets: await readSecrets(fake.work, target().id) },
      work,
    );
  }

  /** Returns whether the server has refused a deletion. */
  const backUp = (): Promise<boolean> =>
    use(async (one) => {
      await one.run({ argv: one.restic("backup", "--stdin") }, { input: "new" }).catch((error: unknown) => {
        throw asFullTarget(error, one.url);
      });
      return one.refusesDeletion;
    });

  async function failure(work: Promise<unknown>): Promise<MicrocephError> {
    const error = await work.catch((thrown: unknown) => thrown);
    if (!isMicrocephError(error)) expect.fail(`expected a refusal, but got ${error}`);
    expect(`${error.message} ${error.remedy}`).not.toMatch(/Mount the disk|ssh: |sftp session|Save\(/);
    return error;
  }

  async function setCredentials(keys: { ssh_key?: string }, hostKey?: string): Promise<unknown> {
    await storeSecrets(fake.work, "new", { ...keys, passphrase });
    const request = { name: "nas", id: target().id, secretsId: "new", ...(hostKey && { hostKey }) };
    return credentialsJob.run(fake.daemon, request, fake.tools);
  }

  beforeEach(async () => {
    vi.spyOn(programs, "requirePrograms").mockResolvedValue();
    vi.spyOn(cephWait, "untilCephAnswers").mockResolvedValue();
    base = await mkdtemp(join(tmpdir(), "sftp-faults-"));
    for (const directory of ["/run/sshd", file("Zoë Home"), file("disk")])
      await mkdir(directory, { recursive: true });
    await run("mount", ["-n", "-t", "tmpfs", "-o", "size=2m", "disk", file("disk")]);
    fake = fakeDaemon(file("My State"));
    const key = await newKey("key");
    fake.member.secrets.set(clusterKey, Buffer.from(JSON.stringify(key)).toString("base64"));
    await writeFile(file("authorized"), key.public);
    await newKey("host");
    port = await freePort();
    await startServer();
    await createCheapRepository(file("disk/Family Photos"), passphrase);
    await add(address(file("disk/Family Photos")));
  });
  afterEach(async () => {
    await stopServer();
    await run("umount", ["-nl", file("disk")]);
    await rm(base, { recursive: true });
  });

  it("creates nothing at an ambiguous address, and each printed spelling leads where it says", async () => {
    const pool = file("Pool É");
    const { remedy } = await failure(add(address(pool.slice(1)), "new"));
    expect(existsSync(file("Zoë Home/tmp"))).toBe(false);
    const [absolute = "", relative = ""] = [...remedy.matchAll(/write '(.+?)'/g)].map(([, url]) => url);
    for (const [name, url, path] of [
      ["absolute", absolute, pool],
      ["relative", relative, join(file("Zoë Home"), pool)],
    ] as const) {
      expect(await add(url, name)).toMatchObject({ created: true, sftp: { path } });
      expect(existsSync(join(path, "config"))).toBe(true);
    }
  });

  it("finds an existing repository at an ambiguous address, and shows where it is", async () => {
    const path = file("Zoë Home/srv/pool");
    await createCheapRepository(path, passphrase);
    expect(await add(address("srv/pool"), "old")).toMatchObject({ created: false, sftp: { path } });
  });

  it("prints the line that a server lacks, and stores only a key that works", async () => {
    const other = await newKey("other");
    expect((await failure(setCredentials({ ssh_key: other.private }))).remedy).toContain(other.public);
    await backUp();
    await writeFile(file("authorized"), other.public);
    const { message, remedy } = await failure(backUp());
    expect(message).toMatch(/does not accept the cluster's SSH key$/);
    await writeFile(file("authorized"), `${other.public}\n${/`(ssh-.+)`/.exec(remedy)?.[1]}`);
    await backUp();
    expect(await setCredentials({ ssh_key: other.private })).toMatchObject({ changed: true });
    expect(await setCredentials({ ssh_key: other.private })).toMatchObject({ changed: false });
    await writeFile(file("authorized"), other.public);
    await backUp();
    expect(targetRow(fake.work.cluster, target(), 0).sftp?.public_key).toBe(other.public);
  });

  it("trusts a new host key only by its fingerprint, even if the server has lost the cluster's key too", async () => {
    const fingerprintOf = async (name: string) =>
      (await run("ssh-keygen", ["-lf", file(name)])).split(" ")[1] ?? "";
    await newKey("host");
    await rename(file("authorized"), file("lost"));
    await startServer();
    const advice = `accept-host-key nas ${await fingerprintOf("host")}`;
    expect((await failure(add(target().url))).remedy.replaceAll("'", "")).toContain(advice);
    expect((await failure(setCredentials({}, await fingerprintOf("key")))).message).toContain("not accepted");
    expect((await failure(backUp())).remedy.replaceAll("'", "")).toContain(advice);
    expect((await failure(setCredentials({}, await fingerprintOf("host")))).remedy).toContain(
      "authorized_keys",
    );
    expect(targetRow(fake.work.cluster, target(), 0).warning?.fault?.kind).toBe("key-refused");
    await rename(file("lost"), file("authorized"));
    await backUp();
  });

  it.for<[string, () => unknown, string]>([
    ["is off", stopServer, "the server refuses connections"],
    ["hangs", () => sshd.kill("SIGSTOP"), "the server does not answer"],
    ["has no SFTP", () => startServer("/bin/false"), "the server does not offer SFTP"],
    ["is read-only", () => startServer("internal-sftp -R"), "the server denies access to the folder"],
  ])("names the cause if the server %s", async ([, fail, cause]) => {
    await fail();
    expect((await failure(backUp())).message).toBe(`cannot use ${target().url}: ${cause}`);
    await startServer();
    await backUp();
  });

  it("advises no deletion of backups while the server has no space for a lock", async () => {
    await writeFile(file("disk/filler"), Buffer.alloc(2 ** 22)).catch(() => undefined);
    const { code, remedy } = await failure(backUp());
    expect(code).toBe("BACKUP_TARGET_FULL");
    expect(remedy).toMatch(/^Free some space on the server\.(?!.*microceph)/);
    await rm(file("disk/filler"));
    await backUp();
  });

  it("notices that it may not delete, although restic succeeds", async () => {
    expect(await backUp()).toBe(false);
    await startServer("internal-sftp -P remove");
    expect(await backUp()).toBe(true);
    const prune = () => use((one) => one.run({ argv: one.restic("prune") }));
    expect((await failure(prune())).remedy).toContain("allow the cluster to delete");
    await startServer();
    await prune();
  });

  it("keeps the cluster's key when the last target is removed", async () => {
    const { url } = target();
    await removeTarget("nas", fake.work);
    expect(fake.member.secrets.has(clusterKey)).toBe(true);
    expect(await add(url)).toMatchObject({ created: false });
  });
});
