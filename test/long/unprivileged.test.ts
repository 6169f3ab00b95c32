// The release d72783f creates a one-node cluster whose daemons run as root. The current version takes it over, and the
// daemons move to their unprivileged users. The tests run in order.
import { readFileSync } from "node:fs";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { Examination } from "#features/monitoring/doctor/contract.ts";
import { earlierVersionCodes } from "#health/codes/earlier-versions.ts";
import { type LabCluster, minutes } from "#test/lab/support/cluster.ts";
import type { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { manualLab } from "#test/lab/support/manual-lab.ts";
import { useVersion } from "#test/lab/support/released.ts";
import { pidOf } from "#test/lab/support/supervised.ts";

const state = "/var/lib/microceph";
const text = "what must not be lost";
const cephUnits = ["mon.n1", "mgr.n1", "mds.n1", "osd.1", "osd.2", "osd.3"];
const gatewayUnits = ["rgw.n1", "nfs.n1"];
const units = [...cephUnits, ...gatewayUnits];
const migrated = Object.fromEntries([
  ...cephUnits.map((unit) => [unit, "microceph-daemon"]),
  ...gatewayUnits.map((unit) => [unit, "microceph-gateway"]),
]);

labSuite("daemons that ran as root", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let end: () => Promise<void>;
  let device = "";
  let s3Credentials = "";

  const sh = (line: string): Promise<string> => lab.run("n1", ["sh", "-ec", line], minutes(2));
  const run = (line: string): Promise<string> => cluster.run("n1", ...line.split(" "));
  const as = (user: string): string => `setpriv --reuid ${user} --regid ${user} --clear-groups`;
  const s3 = (path: string, options = ""): Promise<string> =>
    sh(
      `curl -sSf -m 20 --aws-sigv4 aws:amz:default:s3 --user ${s3Credentials} ${options} http://127.0.0.1/${path}`,
    );
  const nfs = (path: string): string => `'nfs://127.0.0.1${path}?version=4'`;
  const pids = (): Promise<number[]> => Promise.all(units.map((unit) => pidOf(lab, "n1", unit)));
  // After a power cut, the NFS gateway waits 90 s for its former clients.
  const poll = { timeout: minutes(3).deadlineMs, interval: 1000 };
  const slowly = { ...minutes(1), everyMs: 1000 };

  async function userOf(unit: string): Promise<string> {
    const status = readFileSync(`/proc/${await pidOf(lab, "n1", unit)}/status`, "utf8");
    return (await sh(`id -nu ${/^Uid:\t(\d+)/m.exec(status)?.[1]}`)).trim();
  }
  const users = async (): Promise<Record<string, string>> =>
    Object.fromEntries(await Promise.all(units.map(async (unit) => [unit, await userOf(unit)])));
  async function rootFindings(): Promise<string[]> {
    const { findings } = JSON.parse(
      (await cluster.cli("n1", "doctor", "--format", "json")).stdout,
    ) as Examination;
    return findings.filter(({ code }) => code === "DAEMONS_RUN_AS_ROOT").map((finding) => finding.text);
  }
  async function expectServing(): Promise<void> {
    const wait = { deadlineMs: poll.timeout, everyMs: poll.interval };
    expect(await lab.waitFor("S3", () => s3("photos/one"), wait)).toBe(text);
    expect(await lab.waitFor("NFS", () => sh(`timeout 20 nfs-cat ${nfs("/shared/note")}`), wait)).toBe(text);
  }

  beforeAll(async () => {
    useVersion("d72783f");
    ({ lab, cluster, end } = await manualLab("unprivileged", { nodes: 1 }));
    [device = ""] = await lab.disk("n1", "1G");
    await run("cluster bootstrap");
    await run(`disk add ${device}`);
    await run("disk add loop,1G,2");
    await run("fs create files");
    await run("nfs export create /shared --fs files --client *");
    await run("enable rgw");
    await run("enable nfs --cluster-id share --v4-min-version 0");
    const [key] = JSON.parse(await run("s3 user create alice --format json")).keys;
    s3Credentials = `${key.access_key}:${key.secret_key}`;
    await s3("photos", "-X PUT");
    await s3("photos/one", `-X PUT -H 'Content-Type: text/plain' --data '${text}'`);
    await sh(`printf '${text}' >/run/note`);
    await lab.waitFor("NFS", () => sh(`timeout 20 nfs-cp /run/note ${nfs("/shared/note")}`), {
      ...slowly,
      ...minutes(2),
    });
  });
  afterEach(async ({ task }) => {
    if (task.result?.state !== "fail") return;
    process.stderr.write(
      `${await sh(`tail -n 8 ${state}/supervisors/*/log ${state}/supervisors/*/status`)}${lab.logs(8)}\n`,
    );
  });
  afterAll(async () => {
    await end?.();
    useVersion("current");
  });

  it("keep running when microcephd is upgraded, and doctor names them", async () => {
    const before = await pids();
    useVersion("current");
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    await run("waitready --timeout 120");
    await expect.poll(rootFindings, poll).toEqual([expect.stringContaining(units.toSorted().join(", "))]);
    expect(await pids()).toEqual(before);
  });

  it("change their user when they are restarted", async () => {
    for (const unit of ["mgr.n1", "rgw.n1", "osd.1"]) {
      await lab.waitFor(unit, () => sh(`timeout 40 ceph orch daemon restart ${unit}`), slowly);
      await expect.poll(() => userOf(unit), poll).toBe(migrated[unit]);
    }
    await expectServing();
  });

  it("change their user after a power cut, and serve everything", async () => {
    await lab.kill("n1", "all");
    await lab.start("n1");
    await expect.poll(users, poll).toEqual(migrated);
    await expectServing();
    expect(await rootFindings()).toEqual([]);
    await sh("for daemon in mon.n1 mgr.n1 mds.n1 osd.1 osd.2; do ceph daemon $daemon version; done");
    expect(await cluster.cephJson<unknown[]>("n1", "orch", "ps")).toHaveLength(units.length);
    await cluster.ceph("n1", "fs", "subvolume", "create", "files", "volume");
    await cluster.ceph("n1", "log", "written without root");
    await expect.poll(() => sh(`cat ${state}/logs/ceph.cluster.log`), poll).toContain("written without root");
    // The running NFS gateway reads a configuration that root has replaced.
    await run("nfs export create /later --fs files --client *");
    await lab.waitFor("the new export", () => sh(`timeout 20 nfs-ls ${nfs("/later")}`), slowly);
  });

  it("lack the defaults of a new cluster until the owner follows doctor's advice", async () => {
    const inherited = async (): Promise<Examination["findings"]> => {
      const { findings } = JSON.parse(await run("doctor --format json")) as Examination;
      return findings.filter(({ code }) => code in earlierVersionCodes);
    };
    await sh("ceph mgr module enable prometheus");
    const findings = await inherited();
    expect
      .soft(findings.map(({ code }) => code).sort(), JSON.stringify(findings))
      .toEqual([
        "CEPH_DEFAULTS_OLD",
        "CEPH_DEFAULTS_OLD",
        "ENCRYPTION_OFF",
        "MODULE_ON_ALL_ADDRESSES",
        "NAME_NOT_ANNOUNCED",
      ]);
    for (const { remedy } of findings) {
      const [, keep, change] = /To keep that, run `(.+?)`|run: (.+)$/.exec(remedy ?? "") ?? [];
      await sh(keep ?? change ?? "false");
    }
    expect.soft(await inherited()).toEqual([]);
    expect.soft(await sh("ceph config get mds mds_log_max_segments")).toMatch(/^32\s*$/);
    await expect.poll(() => sh("ceph daemon osd.1 config get osd_max_backfills"), poll).toContain('"3"');
  });

  it("have access to their own files only", async () => {
    const allowed = async (user: string, test: string, paths: readonly string[]): Promise<string[]> => {
      await sh(`cd ${state}; ls -d ${paths.join(" ")}`);
      const loop = `for path in ${paths.join(" ")}; do if [ ${test} $path ]; then echo $path; fi; done`;
      return (await sh(`cd ${state}; ${as(user)} sh -c '${loop}'`)).split("\n").filter(Boolean);
    };
    const secrets = [
      "node.key",
      "state.db",
      "etcd",
      "supervisors",
      "control.socket",
      "conf/ceph.keyring",
      device,
    ];
    secrets.push("conf/ceph.client.admin.keyring");
    const ceph = [
      "data/mon/ceph-n1",
      "data/osd/ceph-2/osd-backing.img",
      "data/mgr/ceph-n1/keyring",
      "manager.socket",
    ];
    const gateway = ["data/rgw/ceph-n1/keyring"];
    const all = [...secrets, ...ceph, ...gateway];
    expect(await allowed("microceph-daemon", "-r", all)).toEqual(ceph);
    expect(await allowed("microceph-gateway", "-r", all)).toEqual(gateway);
    const trusted = [
      ".",
      "conf",
      "logs",
      "data/osd/ceph-1/parts.json",
      "data/mgr/ceph-n1/python",
      "data/nfs/ceph-n1",
    ];
    expect(await allowed("microceph-daemon", "-w", trusted)).toEqual([]);
    expect(await allowed("microceph-gateway", "-w", [...trusted, "run"])).toEqual([]);
    const get = (path: string): Promise<string> =>
      sh(
        `${as("microceph-daemon")} curl -so /dev/null -w '%{http_code}' --unix-socket ${state}/manager.socket http://n1${path}`,
      );
    expect([await get("/1.0/status"), await get("/1.0/s3/users")]).toEqual(["200", "403"]);
  });

  it("restart after one of Ceph's tools has opened the store as root", async () => {
    await run("disk stop osd.1");
    await sh(`ceph-bluestore-tool repair --path ${state}/data/osd/ceph-1`);
    await run("disk start osd.1");
    expect(await userOf("osd.1")).toBe("microceph-daemon");
  });

  it("run as root again if their user cannot reach the state directory, and doctor says why", async () => {
    await sh(`chmod 700 ${state}/data/osd`);
    await run("disk restart osd.1");
    await sh(`chmod 755 ${state}/data/osd`);
    expect(await userOf("osd.1")).toBe("root");
    expect(await rootFindings()).toEqual([expect.stringContaining(`cannot read ${state}/data/osd: osd.1`)]);
  });

  it("create new OSDs that run unprivileged", async () => {
    const [data = "", db = ""] = await lab.disk("n1", "2G", 2);
    await run(`disk add ${data} --db-device ${db}`);
    expect(await userOf("osd.4")).toBe("microceph-daemon");
  });
});
