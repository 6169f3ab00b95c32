import { createHash } from "node:crypto";
import { afterAll, beforeAll, expect } from "vitest";
import type { Job } from "#api/contract/jobs.ts";
import type { S3User } from "#features/access/s3/contract.ts";
import type { UpgradeReply } from "#features/lifecycle/upgrade/contract.ts";
import { run } from "#scripts/lab/run.ts";
import type { CephRelease } from "#scripts/lab/trees.ts";
import { LabCluster, minutes } from "./cluster.ts";
import { Lab } from "./lab.ts";
import { commandsOf, latestRelease, type ReleasedCommit, updateAllAtOnce, useVersion } from "./released.ts";

const trio = ["n1", "n2", "n3"];
const text = "what must not be lost";
/** Every release has Python's binding of CephFS; not every host has a kernel or FUSE for it. */
const files = `
import cephfs, os, sys
fs = cephfs.LibCephFS(conffile=os.environ["CEPH_CONF"])
fs.mount(filesystem_name=b"files")
if len(sys.argv) > 1:
    file = fs.open("/note", os.O_CREAT | os.O_WRONLY, 0o644)
    fs.write(file, sys.argv[1].encode(), 0)
    fs.fsync(file, 0)
else:
    file = fs.open("/note", os.O_RDONLY, 0)
    sys.stdout.write(fs.read(file, 0, 1000).decode())
fs.close(file)
fs.unmount()
`;

/** Stays mounted as client.admin until /run/unmount exists. */
const heldMount = `
import cephfs, os, time
fs = cephfs.LibCephFS(conffile=os.environ["CEPH_CONF"])
fs.mount(filesystem_name=b"files")
while not os.path.exists("/run/unmount"): time.sleep(0.2)
fs.stat("/note")
fs.unmount()
`;

/**
 * Behaves like the monmaptool of Ceph before 20.2.4, so that a cluster on the current Ceph starts with keys of the older
 * type, as an upgraded cluster does.
 */
const olderMonmaptool = `#!/bin/sh
case " $* " in
  *" --help "*) /dev/monmaptool --help 2>&1 | grep -v cipher ;;
  *" --create "*) exec /dev/monmaptool "$@" --auth-allowed-ciphers aes,aes256k --auth-service-cipher aes --auth-preferred-cipher aes ;;
  *) exec /dev/monmaptool "$@" ;;
esac
`;
/** The files are in /dev, which belongs to one host and, unlike /run, survives a boot. */
const installMonmaptool = `cp /usr/bin/monmaptool /dev/monmaptool
cat >/dev/older-monmaptool
chmod 755 /dev/older-monmaptool
mount --bind /dev/older-monmaptool /usr/bin/monmaptool`;

/** Ceph 20 raises these checks until the upgrade has replaced the older keys. */
const keyChecks = [
  "CLIENT_KEY_TYPE",
  "KEYS_ALLOWED",
  "KEYS_CREATABLE",
  "ROTATING_SERVICE_KEY_TYPE",
  "SERVICE_KEY_TYPE",
  "SERVICE_TICKETS",
].map((name) => `AUTH_INSECURE_${name}`);

export interface Versions {
  readonly commit: ReleasedCommit;
  readonly from: CephRelease;
  readonly to: CephRelease;
  /** The name of the Ceph release that the upgrade makes mandatory; null if `from` and `to` are the same. */
  readonly release: string | null;
}

/** The tests of an upgrade, which must run in this order. */
export interface ReleaseUpgrade {
  /** Stores an object, an S3 object and a file with the release, and loses a host. */
  readonly storeData: () => Promise<void>;
  /** Replaces the release by the current version: the latest one member by member, and an older one all at once. */
  readonly upgradeProduct: () => Promise<void>;
  /** Runs `cluster upgrade run`, which restarts Ceph's daemons and, on Ceph 20, replaces the cluster's own keys. */
  readonly upgradeCeph: () => Promise<void>;
  /** Only for Ceph 20. */
  readonly replaceClientKeys: () => Promise<void>;
  readonly cutAllPower: () => Promise<void>;
}

/** Adds hooks to the enclosing suite in which a release creates a cluster of three members. */
export function releaseUpgrade({ commit, from, to, release }: Versions): ReleaseUpgrade {
  const isSameCeph = from === to;
  let lab: Lab;
  let cluster: LabCluster;
  let s3: (path: string, put?: string) => Promise<string>;
  const file = (node: string, ...written: string[]): Promise<string> =>
    lab.run(node, ["python3", "-c", files, ...written], minutes(2));
  const upgrade = async (...options: string[]): Promise<UpgradeReply> =>
    JSON.parse(
      await lab.run(
        "n1",
        ["microceph", "cluster", "upgrade", "run", ...options, "--format", "json"],
        minutes(9),
      ),
    ) as UpgradeReply;
  const ciphers = async (): Promise<string> => {
    const dump = await cluster.cephJson<{ auth_allowed_ciphers: { name: string }[] }>("n1", "mon", "dump");
    return dump.auth_allowed_ciphers.map(({ name }) => name).join();
  };
  const servers = async (): Promise<string[]> =>
    (await cluster.ceph("n1", "mds", "stat")).match(/(\d+ )?up:[a-z-]+/g) ?? [];
  const untilServersReady = (): Promise<void> =>
    expect
      .poll(servers, { timeout: minutes(2).deadlineMs, interval: 1000 })
      .toEqual(["up:active", "2 up:standby"]);
  const isKept = async (): Promise<void> => {
    expect(await cluster.object("n2", "data", "kept")).toBe(text);
    expect(await s3("photos/one")).toBe(text);
    expect(await file("n3")).toBe(text);
  };

  async function muteKeyChecks(): Promise<void> {
    await cluster.formed(trio);
    await cluster.run("n1", "waitready", "--timeout", "180");
    for (const check of keyChecks) await cluster.ceph("n1", "health", "mute", check, "--sticky");
  }

  beforeAll(async () => {
    const tree = new URL("../../../scripts/lab/tree.sh", import.meta.url).pathname;
    await run("sh", [tree, from, to], { deadlineMs: 590_000 });
    useVersion(commit);
    lab = await Lab.up(`ceph-${from}`, { nodes: 3, ceph: from, bare: true });
    cluster = new LabCluster(lab);
    const onAll = (line: string, input = "") =>
      Promise.all(trio.map((node) => lab.run(node, ["sh", "-ec", line], { input })));
    if (isSameCeph) await onAll(installMonmaptool, olderMonmaptool);
    await lab.hosts.up();
    if (isSameCeph) await muteKeyChecks();
    await cluster.holding(trio, text);
    if (isSameCeph) await onAll("umount --lazy /usr/bin/monmaptool");
  });
  afterAll(async () => {
    await lab?.down();
    useVersion("current");
  });

  async function storeData(): Promise<void> {
    expect(await lab.run("n1", ["ceph", "--version"])).toContain(`ceph version ${from}.`);
    await cluster.run("n2", "enable", "rgw", "--port", "8080");
    const made = await cluster.run(
      "n1",
      ...commandsOf(commit).addS3User.split(" "),
      "alice",
      "--format",
      "json",
    );
    const { keys, endpoints } = JSON.parse(made) as S3User;
    const signed = [
      "--aws-sigv4",
      "aws:amz:default:s3",
      "--user",
      `${keys[0]?.access_key}:${keys[0]?.secret_key}`,
    ];
    s3 = (path, put) => {
      // Debian 12's curl signs this header, but does not send one by itself.
      const sum = createHash("sha256")
        .update(put ?? "")
        .digest("hex");
      const sent = ["-H", `x-amz-content-sha256: ${sum}`];
      if (put !== undefined) sent.push("-X", "PUT");
      if (put) sent.push("-H", "Content-Type: text/plain", "--data", put);
      return lab.run("n1", ["curl", "-sSf", ...signed, ...sent, `${endpoints[0]}/${path}`], minutes(1));
    };
    await s3("photos", "");
    await s3("photos/one", text);
    await cluster.run("n3", "fs", "create", "files");
    await file("n1", text);
    await isKept();

    await lab.kill("n3", "all");
    await lab.waitFor(
      "n1 to know that n3 is lost",
      async () =>
        (await lab.mesh("n1")).members.some(({ name, presence }) => name === "n3" && presence === "failed"),
      minutes(2),
    );
    expect(await cluster.object("n1", "data", "kept")).toBe(text);
    await lab.start("n3");
    await cluster.healthy("n1");
  }

  async function upgradeProduct(): Promise<void> {
    if (commit !== latestRelease) {
      await updateAllAtOnce(lab, trio);
      await cluster.run("n1", "waitready", "--timeout", "120");
      await cluster.run("n1", "enable", "rgw", "--target", "n3");
      await cluster.run("n3", "disable", "rgw", "--target", "n3");
      return isKept();
    }
    for (const node of trio) {
      useVersion("current");
      await lab.kill(node, "daemon");
      await lab.start(node);
      // Members of both versions decide and carry out together.
      await cluster.run(node, "waitready", "--timeout", "120");
      const other = node === "n3" ? "n1" : "n3";
      await cluster.run(node, "enable", "rgw", "--target", other);
      await cluster.formed(trio);
      if (node !== "n3") useVersion(commit);
      await cluster.run("n3", "disable", "rgw", "--target", other);
      await isKept();
    }
  }

  async function installNewerCeph(): Promise<void> {
    for (const node of trio) {
      await lab.upgrade(node, to);
      // A host that loses power starts its OSD from the newer release before the other monitors have it.
      await lab.kill(node, node === "n3" ? "all" : "daemon");
      await lab.start(node);
      await cluster.run(node, "waitready", "--timeout", "120");
    }
    await cluster.waitForCeph(
      "n1",
      `an OSD to run Ceph ${to}`,
      async (query, note) => {
        const versions = await query<Record<string, number>>("osd", "versions");
        note(versions);
        return Object.keys(versions).some((one) => one.startsWith(`ceph version ${to}.`));
      },
      { ...minutes(2), everyMs: 500 },
    );
    await untilServersReady();
    await cluster.ceph("n1", "fs", "set", "files", "allow_standby_replay", "true");
    const refused = await cluster.cli("n1", "cluster", "upgrade", "run");
    expect(refused.stderr).toContain("ceph fs set files allow_standby_replay false");
    await cluster.ceph("n1", "fs", "set", "files", "allow_standby_replay", "false");
    // The metadata server that followed the journal restarts.
    await untilServersReady();
  }

  async function upgradeCeph(): Promise<void> {
    await cluster.ceph("n1", "auth", "get-or-create", "client.laptop", "mon", "allow r");
    if (isSameCeph) await cluster.ceph("n1", "health", "unmute");
    else await installNewerCeph();
    const daemons = trio.map((node) => cluster.daemons(node));
    const adminKey = await cluster.ceph("n1", "auth", "get-key", "client.admin");
    const mount = lab.exec("n2", ["python3", "-c", heldMount], minutes(10));
    const keyProgress = new Set<number>();
    const sampler = setInterval(async () => {
      const jobs = (await lab.get("n1", "/1.0/jobs").catch(() => [])) as Job[];
      for (const { step, progress } of jobs) if (/\bkey\b/.test(step)) keyProgress.add(progress);
    }, 2000);
    // Without a newer Ceph no daemon is outdated, so only --all restarts them.
    const reply = await upgrade(...(isSameCeph ? ["--all"] : [])).finally(() => clearInterval(sampler));
    if (isSameCeph) {
      const names = daemons.flatMap((pids) => [...pids.keys()]);
      expect(reply.restarted).toEqual(expect.arrayContaining(names));
      const stillRunning = trio.flatMap((node, index) =>
        [...cluster.daemons(node)].filter(([name, pid]) => daemons[index]?.get(name) === pid),
      );
      expect(stillRunning).toEqual([]);
    }
    if (to === "20") expect(keyProgress.size, "percentages while keys are replaced").toBeGreaterThan(2);
    const kept = expect.stringContaining("client.admin is in use by a client on n2.");
    expect(reply).toMatchObject({ release, warnings: to === "20" ? [kept] : [] });
    expect(await cluster.ceph("n1", "auth", "get-key", "client.admin")).toBe(adminKey);
    await lab.run("n2", ["touch", "/run/unmount"]);
    expect((await mount).exitCode).toBe(0);
    expect((await upgrade()).renewed.includes("client.admin")).toBe(to === "20");
    expect(await servers()).toContain("up:active");
    // Ceph forgets a gateway that was taken off a minute ago.
    await cluster.waitForCeph(
      "n1",
      `every daemon to run Ceph ${to}`,
      async (query, note) => {
        const versions = await query<{ overall: Record<string, number> }>("versions");
        note(versions);
        return Object.keys(versions.overall).every((one) => one.startsWith(`ceph version ${to}.`));
      },
      minutes(2),
    );
    await isKept();
  }

  async function replaceClientKeys(): Promise<void> {
    expect(await ciphers()).toBe("aes,aes256k");
    // The tickets that such a client holds stay good.
    expect(await cluster.ceph("n1", "health", "detail")).toContain("ROTATING_SERVICE_KEY_TYPE");
    // Ceph's health checks follow the keys by a few seconds.
    const olderKeys = async (): Promise<string | undefined> =>
      (await lab.cephStatus("n2")).conditions.find(({ code }) => code === "OLDER_KEYS")?.text;
    await expect
      .poll(olderKeys, { timeout: minutes(2).deadlineMs, interval: 500 })
      .toContain("client.laptop");
    const reply = await upgrade("--replace-client-keys");
    expect(reply).toMatchObject({ restarted: [], older_clients: [], warnings: [] });
    expect(reply.renewed).toContain("client.laptop");
    expect(await ciphers()).toBe("aes256k");
  }

  async function cutAllPower(): Promise<void> {
    await cluster.healthy("n1");
    await Promise.all(trio.map((node) => lab.kill(node, "all")));
    await Promise.all(trio.map((node) => lab.start(node)));
    await cluster.healthy("n3", minutes(3));
    // Monitors call the cluster healthy before its gateway has read its realm.
    const answer = await lab.waitFor("the gateway to answer again", () => s3("photos/one"), {
      ...minutes(2),
      everyMs: 1000,
    });
    expect(answer).toBe(text);
    await isKept();
  }

  return { storeData, upgradeProduct, upgradeCeph, replaceClientKeys, cutAllPower };
}
