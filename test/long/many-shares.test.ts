// One host with 360 shares and 300 users: what listing and checking them costs, what takes the space, and quotas.
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { ApiClient } from "#api/client.ts";
import type { S3User } from "#features/access/s3/contract.ts";
import type { ShareRow, ShareUsage } from "#features/access/shares/contract.ts";
import { accountEntry, passwordKey, uidFor } from "#features/access/users/accounts.ts";
import { ntHash } from "#features/access/users/nt-hash.ts";
import type { Incident } from "#features/monitoring/incidents/contract.ts";
import { shareEntry } from "#features/storage/share-volumes/stored-shares.ts";
import type { PurgePlan } from "#features/storage/snapshots/contract.ts";
import { policyEntry, targetId } from "#features/storage/snapshots/scheduling/stored-policies.ts";
import type { Json } from "#ids/json.ts";
import { controlSocket } from "#scripts/lab/control-socket.ts";
import { BackupHost, signedCurl } from "#test/lab/support/backup-data.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { rootSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";
import { WebPage } from "#test/lab/support/web-page.ts";
import { countingLab, type Work, workDuring } from "#test/lab/support/work-counter.ts";
import { sampleShare } from "#test/unit/features/access/shares/samples.ts";

const [shareCount, scheduledCount, userCount] = [360, 6, 300];
const mib = 2 ** 20;
const patiently = { timeout: 150_000, interval: 2000 };
const tasks = ({ programs }: Work, name: string): number =>
  programs.filter((one) => one.includes(name)).length;

rootSuite("a cluster with many shares", "mounts", () => {
  let lab: Lab;
  let host: BackupHost;
  let smb: SmbClient;
  let web: WebPage | undefined;
  let curl: string;
  let url: string;

  const incidents = async (code: string): Promise<Incident[]> =>
    ((await lab.get("n1", "/1.0/incidents")) as Incident[]).filter((one) => one.code === code);
  const incident = (code: string, text: RegExp): Promise<Incident> =>
    lab.waitFor(
      `${code} with ${text}`,
      async (note) => {
        const all = await incidents(code);
        note(all);
        return all.find((one) => text.test(JSON.stringify(one)));
      },
      { deadlineMs: patiently.timeout, everyMs: patiently.interval },
    );

  /** Writes the shares and users directly into Ceph and the document, because the commands would take too long. */
  async function grow(): Promise<void> {
    const script = join(import.meta.dirname, "../lab/support/many-shares.py");
    const line = ["python3", "-B", script, String(shareCount), String(scheduledCount)];
    const hashes = Array.from({ length: userCount }, (_, at) => [passwordKey(`u${at}`), ntHash("unused")]);
    const options = { ...minutes(3), input: JSON.stringify(Object.fromEntries(hashes)) };
    const paths = (await lab.json("n1", line, options)) as string[];
    const services: Record<string, Json> = {};
    const document = { setService: (key: string, value: Json) => Object.assign(services, { [key]: value }) };
    for (const [at, path] of paths.entries()) {
      const name = `s${at}`;
      shareEntry.put(document, sampleShare({ name, path, recycleSeconds: 86_400 }));
      const policy = { target: `share:${name}`, fs: "shares", keep: "10min", notBefore: 0 };
      if (at < scheduledCount) policyEntry.put(document, policy, targetId({ kind: "share", name }));
    }
    const passwordSetAt = new Date().toISOString();
    const accounts = [{ name: "alice", uid: uidFor("alice", []), passwordSetAt }];
    for (let at = 0; at < userCount; at++)
      accounts.push({ name: `u${at}`, uid: uidFor(`u${at}`, accounts), passwordSetAt });
    for (const account of accounts.slice(1)) accountEntry.put(document, account);
    const { self, cluster } = await lab.mesh("n1");
    const input = JSON.stringify({ self: self.id, cluster: cluster?.id, services });
    await lab.kill("n1", "daemon");
    const fill = join(import.meta.dirname, "../bench/everyday/fill-document.ts");
    await lab.run("n1", ["node", fill], { ...minutes(3), input });
    await lab.start("n1");
  }

  beforeAll(async () => {
    lab = await countingLab("many-shares", { nodes: 1 });
    const cluster = new LabCluster(lab);
    const { ip } = await lab.node("n1");
    [host, smb, url] = [new BackupHost(lab, "n1"), new SmbClient(lab, "n1", ip), `http://${ip}/videos`];
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.run("n1", "disk", "add", ...(await lab.disk("n1", "1G", 3)));
    await addUser(lab, "n1", "alice");
    await host.sh(`
      microceph share create docs --quota 20M --recycle-bin 7d --no-vip
      microceph share create macs --quota 10M --time-machine
      microceph s3 bucket create videos --owner app; microceph s3 bucket set videos --quota 20M
      head -c 9M /dev/urandom >/run/nine; head -c 6M /dev/urandom >/run/six`);
    const [key] = ((await lab.get("n1", "/1.0/s3/users/app")) as S3User).keys;
    curl = signedCurl(key ?? { access_key: "", secret_key: "" });
    await smb.run("alice", "macs", "put /run/nine band");
    await smb.run(
      "alice",
      "docs",
      "mkdir a; mkdir a/b; put /run/nine a/b/film; put /run/nine old; put /etc/passwd note",
    );
    await host.sh("microceph snapshot create docs before");
    await smb.run("alice", "docs", "put /etc/group note; del old");
    await host.sh(`
      id=$(${curl} -X POST '${url}/big%20film?uploads=' | sed 's/.*<UploadId>\\(.*\\)<.UploadId>.*/\\1/')
      for part in 1 2 3; do ${curl} -T /run/six "${url}/big%20film?partNumber=$part&uploadId=$id"; done`);
    await grow();
  }, 600_000);
  afterEach(({ task }) => web?.endTest(task.result?.state === "fail"));
  afterAll(async () => {
    await web?.[Symbol.asyncDispose]();
    await lab?.down();
  });

  it("tells the truth about an unfinished upload", async () => {
    const show = () => host.sh("microceph s3 bucket show videos");
    await expect
      .poll(show, patiently)
      .toMatch(/Objects: +0 .*Unfinished: +1 upload with 3 parts and 18\.00MiB/s);
    expect(await host.refusal("microceph s3 bucket remove videos")).toMatch(
      /holds no objects, but 1 unfinished upload \(18.*abort-uploads videos/s,
    );
    expect(await host.refusal("microceph s3 bucket abort-uploads videos")).toContain("still running");
  });

  it("shows what takes the space in a share", async () => {
    expect.soft(await host.sh("microceph share usage docs")).toMatch(/ MiB {8}film\n/);
    const usage = await host.json<ShareUsage>("share usage docs");
    expect.soft(usage).toMatchObject({ recycle_bin_bytes: 9 * mib, complete: true, other_bytes: 0 });
    expect.soft(usage.snapshots).toBeGreaterThan(0);
    expect
      .soft(usage.entries)
      .toContainEqual({ path: "a/b/film", depth: 2, bytes: 9 * mib, is_folder: false });
    expect.soft(await host.json<ShareUsage>("share usage docs a/b")).toMatchObject({ bytes: 9 * mib });
    for (const path of ["missing", "note", "note/below"])
      expect.soft(await host.refusal(`microceph share usage docs ${path}`)).toContain("has no folder");
  });

  it("warns before the quotas are reached, with advice that works", async () => {
    const share = await incident("SHARE_NEAR_QUOTA", /recycle bin holds 9/);
    const bucket = await incident("BUCKET_NEAR_QUOTA", /1 unfinished upload with 18/);
    expect.soft(await incidents("SHARE_NEAR_QUOTA")).toHaveLength(1);
    expect.soft(share.action.command).toContain("empty-bin docs");
    expect.soft(bucket.action.command).toContain("abort-uploads videos");
    expect.soft(await host.refusal(`${curl} -T /run/six ${url}/next`)).toContain("403");
    await host.sh(`${share.action.command}; ${bucket.action.command}`);
    await host.sh(`${curl} -T /run/six ${url}/next`);
  }, 360_000);

  it("lists the shares with one task, and plans a purge with one task", async ({ annotate }) => {
    let rows: ShareRow[] = [];
    const start = performance.now();
    const listing = await workDuring(lab, "n1", async () => {
      rows = await host.json<ShareRow[]>("share list");
    });
    await annotate(`the list took ${Math.round(performance.now() - start)} ms`);
    expect.soft(rows.filter(({ used_bytes }) => used_bytes !== null)).toHaveLength(shareCount + 2);
    expect
      .soft(rows.find(({ name }) => name === "s1"))
      .toMatchObject({ used_bytes: 2000, recycle_bin: { bytes: 0 } });
    expect.soft(listing.cephCommands.filter((one) => one.includes("subvolume info"))).toEqual([]);
    expect.soft(tasks(listing, "shares.usage:sizes")).toBeLessThan(4);

    const removed = await workDuring(lab, "n1", async () => {
      const kept = Array(scheduledCount).fill({ used_bytes: 0 });
      expect.soft(await host.json("share list --removed")).toMatchObject(kept);
    });
    expect.soft(removed.cephCommands.filter((one) => one.includes("subvolume info"))).toEqual([]);

    let plan: PurgePlan | undefined;
    const planning = await workDuring(lab, "n1", async () => {
      plan = await new ApiClient({
        socketPath: controlSocket(lab.hosts.node("n1").holder),
      }).planSnapshotPurge();
    });
    expect.soft(plan?.removed.find(({ target }) => target === "share:docs")?.snapshots).toContain("before");
    expect.soft(tasks(planning, "shares.usage:snapshots")).toBe(1);
    expect.soft(planning.cephCommands.length).toBeLessThan(shareCount / 3);
  });

  it("checks the unchanged shares with one task, and still finds a mass change", async () => {
    const lastCheck = (): Promise<string> => host.sh("ceph config-key get microceph/share-samples/s5");
    const round = async (): Promise<number[]> => {
      const before = await lastCheck();
      const work = await workDuring(lab, "n1", () => expect.poll(lastCheck, patiently).not.toBe(before));
      return ["shares.sample:run", "key_store:replace"].map((name) => tasks(work, name));
    };
    await expect.poll(round, patiently).toEqual([0, 1]);
    await host.inFiles("s3", "for file in *; do head -c 100 /dev/urandom >$file; done; sync");
  }, 300_000);

  it("shows the space on the page", async () => {
    web = await WebPage.open(lab, "n1");
    await web.go("Shares");
    await web.choose("docs", "What takes the space");
    await web.sees("a/b/film");
    await web.inspect("share-usage");
    await web.button("Open a/b").click();
    await web.button("Up").waitFor();
  });

  it("ends the incidents of the quotas, and reports the mass change", async () => {
    for (const code of ["SHARE_NEAR_QUOTA", "BUCKET_NEAR_QUOTA"])
      await expect.poll(() => incidents(code), patiently).toEqual([]);
    await incident("SHARE_MASS_CHANGE", /share s3/);
    await smb.run("alice", "docs", "put /run/nine new");
  }, 400_000);

  it("advises a larger quota if the files themselves take the space", async () => {
    await host.sh("microceph s3 bucket set videos --quota 7M");
    const share = await incident("SHARE_NEAR_QUOTA", /--quota/);
    const bucket = await incident("BUCKET_NEAR_QUOTA", /--quota/);
    await host.sh(`${share.action.command}; ${bucket.action.command}`);
    await expect.poll(() => incidents("SHARE_NEAR_QUOTA"), patiently).toEqual([]);
    await smb.run("alice", "docs", "put /run/nine more");
  }, 400_000);
});
