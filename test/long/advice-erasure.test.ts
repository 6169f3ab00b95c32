// The owner of three hosts adds a fourth, and follows `advise`. The tests run in order.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { ShareRow } from "#features/access/shares/contract.ts";
import type { Advice, Recommendation } from "#features/monitoring/advise/contract.ts";
import { minutes } from "#test/lab/support/cluster.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { followAdvice, type } from "#test/lab/support/owner/follow-advice.ts";
import { enterPassword, identities, loseMonitors, rebuild } from "#test/lab/support/owner/monitor-rebuild.ts";
import { OwnerCluster, share, user } from "#test/lab/support/owner/owner-cluster.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

const [replicated, coded] = ["cephfs.shares.data", "cephfs.shares.erasure-2-2"];

/** Prints the pool of each path, or of the new files of a directory. */
const readPools = `
import cephfs, sys
fs = cephfs.LibCephFS(conffile="")
fs.mount()
for path in sys.argv[1:]:
    print(fs.getxattr(path, "ceph.dir.layout.pool" if path.endswith("/") else "ceph.file.layout.pool").decode())
fs.shutdown()`;

labSuite("erasure coding for the new files of a share", () => {
  let owner: OwnerCluster;
  const sh = (script: string): Promise<string> => owner.backupHost.sh(script);
  const show = (name: string): Promise<ShareRow> => owner.backupHost.json(`share show ${name}`);
  const poolAdvice = async (): Promise<Recommendation[]> =>
    (await owner.backupHost.json<Advice>("advise")).recommendations.filter(({ commands }) =>
      commands.some((command) => command.startsWith("microceph share set")),
    );

  async function poolsOf(name: string | null, ...files: string[]): Promise<string[]> {
    const top = name === null ? "" : (await show(name)).path;
    const paths = files.map((file) => `${top}/${file}`);
    return (await owner.lab.run("n1", ["python3", "-c", readPools, ...paths], minutes(1))).trim().split("\n");
  }

  beforeAll(async () => {
    owner = await OwnerCluster.up("erasure", { fill: 0.25, backupDisk: "1G" });
    await sh(`microceph share create music; microceph share set ${share} --quota 5G`);
  });
  afterEach(({ task }) => {
    if (task.result?.state === "fail") process.stdout.write(owner.lab.logs(15));
  });
  afterAll(() => owner?.down());

  it("is neither advised nor accepted with three disks", async () => {
    expect.soft(await poolAdvice()).toEqual([]);
    expect
      .soft(await owner.backupHost.refusal(`microceph share set ${share} --erasure auto --yes`))
      .toContain("[OSD_NEEDED]");
  });

  it("is advised with a fourth host, and changes only the new files of that share", async () => {
    await owner.lab.add("n4");
    await owner.cluster.formed(["n1", "n2", "n3", "n4"]);
    await owner.cluster.run("n4", "waitready", "--timeout", "120");
    await owner.cluster.run("n4", "disk", "add", ...(await owner.lab.disk("n4", "704M")));
    await owner.cluster.healthy("n1");
    process.stdout.write(await sh("microceph advise"));
    const [advice] = await poolAdvice();
    expect.soft(advice?.text).toMatch(/needs 4 hosts.*cannot heal by themselves/);
    expect
      .soft(await owner.backupHost.refusal(`microceph share set ${share} --erasure auto`))
      .toMatch(/needs 4 hosts.*cannot heal by themselves.*\[CONSENT_NEEDED\]/);
    expect.soft(await sh("ceph osd pool ls")).not.toContain(coded);

    // A client that is already connected must be able to use the new pool.
    const connected = await owner.smb.connect(user, share);
    const command = `microceph share set ${share} --erasure auto --yes`;
    expect.soft(advice?.commands).toContain(command);
    expect.soft(await type(owner, command)).toContain(`erasure-coded in the pool ${coded}`);
    expect.soft(await connected("put /etc/passwd album-1/connected")).not.toContain("NT_STATUS");
    expect.soft(await poolsOf(share, "album-1/connected", "album-1/0000.jpg")).toEqual([coded, replicated]);
    await owner.smb.run(user, share, "del album-1/connected");
    await owner.write("album-3", 5);
    expect
      .soft([...(await poolsOf("music", "")), ...(await poolsOf(null, ""))])
      .toEqual([replicated, replicated]);
    expect.soft((await show(share)).quota_bytes).toBe(5 * 2 ** 30);
    expect.soft((await poolAdvice()).flatMap(({ commands }) => commands).join()).not.toContain(share);
    await type(owner, command);
    await followAdvice(owner, { patience: 1 });
  });

  it("restores files of both pools from snapshots and backups, as new files", async () => {
    const files = ["album-1/0000.jpg", "album-3/0000.jpg"];
    await sh(`microceph snapshot create ${share} mixed; microceph backup run`);
    await owner.smb.run(user, share, files.map((file) => `del ${file}`).join("; "));
    for (const file of files) await sh(`microceph snapshot restore ${share} mixed ${file} --in-place`);
    expect.soft(await poolsOf(share, ...files)).toEqual([coded, coded]);
    await owner.compare();

    await sh(`microceph share create copy --erasure auto --yes
      microceph backup restore share:${share} --as copy`);
    expect.soft(await poolsOf("copy", ...files)).toEqual([coded, coded]);
  });

  it("can be turned on in the page", async () => {
    await using web = await WebPage.open(owner.lab, "n1");
    await web.go("Shares");
    await web.choose("music", "Edit");
    await web.dialog.getByText("Save space").click();
    await web.dialog.getByText("Use erasure coding for new files").click();
    await web.confirm("use erasure coding");
    expect.soft(await poolsOf("music", "")).toEqual([coded]);
  });

  it("keeps the fourth host from being removed", async () => {
    expect(await owner.backupHost.refusal("microceph cluster remove n4")).toContain(coded);
  });

  it("outlasts a rebuild of three monitors, which all get the new epochs", async () => {
    await sh(`echo 'the first password' | microceph user add bob
      microceph cluster backup /mnt/usb/cluster.backup
      echo 'the second password' | microceph user set-password bob`);
    const before = await identities(owner);
    await loseMonitors(owner);
    await rebuild(owner, before, "--backup /mnt/usb/cluster.backup");
    await followAdvice(owner, { acts: [enterPassword(owner, "bob")] });
    expect(await poolsOf(share, "")).toEqual([coded]);
    await owner.cluster.seated("n1", 3);
    for (const host of await owner.cluster.monitors("n1")) {
      const { mdsmap_first_committed: first } = await owner.cluster.cephJson<Record<string, number>>(
        "n1",
        ...["-m", (await owner.lab.node(host)).ip, "report"],
      );
      expect(first, host).toBeGreaterThan(before.epoch);
    }
  });

  it("is not advised to a share that would no longer survive the failure of a zone", async () => {
    await sh("microceph share create films");
    expect((await poolAdvice()).flatMap(({ commands }) => commands).join()).toContain("films");
    for (const [host, zone] of Object.entries({ n1: "attic", n2: "cellar", n3: "office", n4: "office" }))
      await sh(`microceph cluster zone set ${host} ${zone} --yes`);
    await expect
      .poll(() => sh(`ceph osd pool get ${replicated} crush_rule`), { timeout: 180_000, interval: 2000 })
      .toContain("rack");
    await owner.cluster.healthy("n1");
    expect(await poolAdvice()).toEqual([]);
  });

  it("keeps the files available while the fourth host is down", async () => {
    await owner.lab.kill("n4", "all");
    await owner.compare();
  });
});
