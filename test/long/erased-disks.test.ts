// "Erased" is judged by searching the raw device for the contents of objects.
import { spawnSync } from "node:child_process";
import { statSync } from "node:fs";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { DiskList } from "#features/storage/disks/disk-lists.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { erasure, erasures } from "#test/lab/support/erasure.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";

const secret = "the-owners-tax-return";
const force = ["--force", "--yes-i-really-mean-it"];

labSuite("removed disks", () => {
  let lab: Lab;
  let cluster: LabCluster;

  const list = async (): Promise<DiskList> => JSON.parse(await cluster.run("n1", "disk", "list", "--json"));
  const osdOn = async (path: string, node = "n1"): Promise<string> =>
    `osd.${(await list()).ConfiguredDisks.find((one) => one.path === path && one.location === node)?.osd}`;
  const imageOf = (path: string, node = "n1"): string =>
    lab.hosts
      .record()
      .nodes.find(({ name }) => name === node)
      ?.disks.find(({ loop }) => path === `/dev/loop${loop}`)?.file ?? "";
  /** tar skips the holes of the image. */
  const isReadable = (path: string, node = "n1"): boolean => {
    const search = 'set -o pipefail; tar -cSPf - "$0" | { grep -ac "$1" || true; }';
    const { stdout, stderr, status } = spawnSync("bash", ["-c", search, imageOf(path, node), secret]);
    if (Number(stdout) > 0) return true;
    // tar fails if a running OSD changes the image, and only a complete search shows that the secret is gone.
    expect(status, String(stderr)).toBe(0);
    return false;
  };
  /** Adds a disk with the secret near its end. At a hard disk's speed, an erasure gets there after 25 seconds. */
  const add = async (node: string): Promise<string> => {
    const [path = ""] = await lab.disk(node, "4G");
    await lab.run(node, ["sh", "-c", `echo ${secret} | dd of=${path} bs=1M seek=4000 conv=fsync`]);
    await cluster.run(node, "disk", "add", path);
    return path;
  };
  const removeSlowly = async (path: string): Promise<string> => {
    await lab.fault("n1", path, "hard-disk");
    return (await cluster.cli("n1", "disk", "remove", await osdOn(path), ...force)).stderr;
  };
  const notices = async (): Promise<string> =>
    (await lab.cephStatus("n1")).conditions
      .flatMap(({ code, text }) => (code === "DISK_NOT_ERASED" ? text : []))
      .join("\n");
  const untilNoNotice = (): Promise<boolean> =>
    lab.waitFor("the notice to end", async () => (await list()).UnerasedDisks === undefined, minutes(1));

  beforeAll(async () => {
    lab = await Lab.up("erased-disks", { nodes: 2, faultyDisks: true });
    cluster = new LabCluster(lab);
    await cluster.run("n1", "cluster", "bootstrap");
    await cluster.formed(["n1", "n2"], minutes(2));
    await cluster.run("n1", "waitready", "--timeout", "120");
    await cluster.ceph("n1", "config", "set", "mon", "mon_allow_pool_delete", "true");
  });
  afterAll(async () => {
    await lab?.down();
  });

  it("lose the contents of objects, also on a DB partition, and stay thin", async () => {
    const [data = "", fast = "", next = ""] = await lab.disk("n1", "1G", 3);
    const match = (path: string): string => `eq(@devnode,'${path}')`;
    const db = ["--db-match", match(fast), "--db-size", "512MiB"];
    await cluster.run("n1", "disk", "add", "--osd-match", match(data), ...db);
    await cluster.ceph("n1", "osd", "pool", "create", "data", "4");
    await cluster.ceph("n1", "osd", "pool", "set", "data", "min_size", "1");
    await cluster.put("n1", "data", secret, `${secret}\n`.repeat(50_000));
    expect([isReadable(data), isReadable(fast)]).toEqual([true, true]);
    await cluster.run("n1", "disk", "add", next);
    const { blocks } = statSync(imageOf(data));
    await cluster.run("n1", "disk", "remove", await osdOn(data), ...force);
    await cluster.ceph("n1", "osd", "pool", "rm", "data", "data", "--yes-i-really-really-mean-it");
    expect(isReadable(fast)).toBe(false);
    expect(await erasure(lab, "n1")).toMatchObject({ state: "success" });
    expect(isReadable(data)).toBe(false);
    expect(statSync(imageOf(data)).blocks).toBeLessThan(blocks + 20_000);
    await untilNoNotice();
    expect((await list()).AvailableDisks.map(({ Path }) => Path)).toEqual(
      expect.arrayContaining([data, fast]),
    );
  });

  it("are reported as readable, and are erased after a power cut", async () => {
    const path = await add("n1");
    expect(await removeSlowly(path)).toContain("is still readable");
    expect(await notices()).toContain("n1 is erasing");
    await lab.cutPower("n1");
    expect(isReadable(path)).toBe(true);
    await lab.heal();
    await lab.start("n1");
    await lab.fault("n1", path, "none");
    expect(await erasure(lab, "n1")).toMatchObject({ state: "success" });
    expect(isReadable(path)).toBe(false);
  });

  it("can be added again at once, and keep what is written then", async () => {
    await cluster.run("n1", "waitready", "--timeout", "120");
    const path = await add("n1");
    await removeSlowly(path);
    await cluster.cli("n1", "disk", "replace", "osd.1", path, "--dry-run");
    expect((await erasures(lab, "n1")).at(-1)?.state).toBe("running");
    await cluster.run("n1", "disk", "add", path);
    await lab.fault("n1", path, "none");
    expect(await erasure(lab, "n1")).toMatchObject({ error: { code: "CANCELLED" } });
    await untilNoNotice();

    await lab.fault("n1", path, "write-errors");
    const removal = await cluster.cli("n1", "disk", "remove", await osdOn(path), ...force);
    expect(removal.stderr).toMatch(/still readable. n1 has not erased it/);
    expect(await erasure(lab, "n1")).toMatchObject({ error: { code: "DISK_NOT_ERASED" } });
    expect(await cluster.run("n1", "disk", "list")).toContain("not erased, because it cannot be written");
    const advice = /run: microceph (jobs cancel \S+ --target n1)/.exec(await notices());
    await cluster.run("n1", ...(advice?.[1] ?? "").split(" "));
    await untilNoNotice();
  });

  it("stay readable after `jobs cancel`, which says so", async () => {
    const path = await add("n1");
    await removeSlowly(path);
    await cluster.cli("n1", "jobs", "cancel", (await erasures(lab, "n1")).at(-1)?.id ?? "");
    expect((await erasure(lab, "n1")).error?.message).toMatch(/was cancelled; its data is still readable/);
    await lab.fault("n1", path, "none");
    expect(isReadable(path)).toBe(true);
  });

  it("cause an incident if their erasure fails after the removal has ended", async () => {
    const path = await add("n1");
    await removeSlowly(path);
    expect(await cluster.run("n1", "status")).toContain("Notice: DISK_NOT_ERASED");
    await lab.fault("n1", path, "write-errors");
    const { id, error } = await erasure(lab, "n1");
    expect(error).toMatchObject({ code: "DISK_NOT_ERASED" });
    const incident = async (): Promise<unknown> =>
      (await lab.cephStatus("n1")).incidents?.find((one) => one.id === `erasure:${id}`);
    expect(await lab.waitFor("the incident", incident, minutes(1))).toMatchObject({ severity: "warning" });
    await cluster.run("n1", "jobs", "cancel", id);
    await lab.waitFor("the incident to end", async () => (await incident()) === undefined, minutes(1));
    await lab.fault("n1", path, "none");
  });

  it("are erased after a replacement, and lose no data of the new OSD on the same disk", async () => {
    const path = await add("n1");
    const osd = await osdOn(path);
    const [next = ""] = await lab.disk("n1", "4G");
    await lab.fault("n1", path, "hard-disk");
    const replacement = await cluster.cli("n1", "disk", "replace", osd, next, ...force);
    expect(replacement).toMatchObject({ exitCode: 0, stderr: expect.stringContaining("is still readable") });
    await lab.fault("n1", path, "none");
    expect(await erasure(lab, "n1")).toMatchObject({ state: "success" });
    expect(isReadable(path)).toBe(false);

    await cluster.run("n1", "disk", "add", path);
    await lab.fault("n1", path, "hard-disk");
    const inPlace = await cluster.cli("n1", "disk", "replace", await osdOn(path), path, ...force);
    expect(inPlace).toMatchObject({ exitCode: 0, stderr: expect.not.stringContaining(`as ${path})`) });
    await lab.fault("n1", path, "none");
    expect(await erasure(lab, "n1")).toMatchObject({ error: { code: "CANCELLED" } });
    expect(await lab.run("n1", ["head", "-c", "22", path])).toContain("bluestore block device");
  });

  it("are erased before their machine leaves the cluster, unless the owner gives a hung one up", async () => {
    const [path, hung] = [await add("n2"), await add("n2")];
    // Without pools, the removal has no data to wait for.
    for (const pool of await cluster.cephJson<string[]>("n1", "osd", "pool", "ls"))
      await cluster.ceph("n1", "osd", "pool", "rm", pool, pool, "--yes-i-really-really-mean-it");
    for (const disk of [path, hung]) await lab.fault("n2", disk, "hard-disk");
    const removal = cluster.cli("n1", "cluster", "remove", "n2", "--yes");
    const erasureOf = async (disk: string) =>
      (await erasures(lab, "n2")).find((job) => JSON.stringify(job).includes(disk));
    const { id } = await lab.waitFor("the erasure to begin", () => erasureOf(hung), minutes(2));
    await lab.fault("n2", hung, "hang");
    await lab.waitFor(
      "the other erasure",
      async () => (await erasureOf(path))?.state === "success",
      minutes(2),
    );
    const printed = new RegExp(`microceph (jobs cancel ${id} --target n2)`);
    const advice = await lab.waitFor(
      "the advice",
      async () => printed.exec(JSON.stringify(await lab.get("n1", "/1.0/jobs")))?.[1],
      minutes(1),
    );
    await cluster.run("n1", ...advice.split(" "));
    const { exitCode, stdout, stderr } = await removal;
    expect([exitCode, stdout + stderr]).toEqual([0, expect.stringContaining("or was cancelled")]);
    expect(await cluster.run("n2", "jobs", "list")).toContain(hung);
    await lab.fault("n2", hung, "none");
    expect([isReadable(path, "n2"), isReadable(hung, "n2")]).toEqual([false, true]);
  });

  it("are erased on a machine that was revoked and reset meanwhile", async () => {
    await lab.add("n3");
    await cluster.cli("n3", "cluster", "join", (await cluster.run("n1", "cluster", "add", "n3")).trim());
    await cluster.formed(["n1", "n3"], minutes(2));
    await cluster.run("n3", "waitready", "--timeout", "120");
    const path = await add("n3");
    await lab.fault("n3", path, "hard-disk");
    await cluster.run("n3", "disk", "remove", await osdOn(path, "n3"), ...force);
    await lab.fault("n3", path, "hang");
    await cluster.run("n1", "cluster", "remove", "n3", "--revoke", "--yes");
    await lab.waitFor("n3 to leave", async () => (await lab.mesh("n3")).self.state === "removed", minutes(2));
    await cluster.run("n3", "cluster", "reset");
    expect(isReadable(path, "n3")).toBe(true);
    await lab.fault("n3", path, "none");
    expect(await erasure(lab, "n3")).toMatchObject({ state: "success" });
    expect(isReadable(path, "n3")).toBe(false);
  });
});
