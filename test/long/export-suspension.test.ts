// NFS exports that the release 0.4.0 has stored over private shares, before and after the update. The tests run in order.
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import type { NfsExportRow } from "#features/access/nfs/contract.ts";
import type { ShareRow } from "#features/access/shares/contract.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { conditionTexts } from "#test/lab/support/extra-networks.ts";
import { LabIncidents } from "#test/lab/support/incidents.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { useVersion } from "#test/lab/support/released.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";

const secret = "only for alice";
const patiently = { timeout: 90_000, interval: 500 };

labSuite("NFS exports that reach shares", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let ip = "";
  let sharePath = "";

  const run = (line: string): Promise<string> => cluster.run("n1", ...line.split(" "));
  const refusal = async (line: string): Promise<string> =>
    (await cluster.cli("n1", ...line.split(" "))).stderr;
  const read = async (path: string): Promise<string> =>
    (await lab.exec("n1", ["timeout", "20", "nfs-cat", `nfs://${ip}${path}?version=4`], minutes(1))).stdout;
  const readNote = (pseudo: string): Promise<string> => read(`${pseudo}${sharePath}/note`);
  const suspended = async (): Promise<string[]> =>
    ((await lab.get("n1", "/1.0/nfs/exports")) as NfsExportRow[]).flatMap((one) =>
      one.suspended ? one.pseudo_path : [],
    );
  const inFileSystem = (script: string): Promise<string> =>
    lab.run(
      "n1",
      [
        "python3",
        "-c",
        `import cephfs\nfs = cephfs.LibCephFS(conffile=""); fs.mount()\n${script}\nfs.shutdown()`,
      ],
      minutes(1),
    );
  const createDirectory = (name: string): string =>
    `fs.mkdir("/${name}", 0o755); fs.write(fs.open("/${name}/note", "w", 0o644), b"${name}", 0)`;
  const gateway = (): ReturnType<Lab["processes"]>[number] => {
    const found = lab
      .processes("n1")
      .find(({ args }) => args[0]?.endsWith("ganesha.nfsd") && args[1] === "-F");
    if (found === undefined) throw new Error("the NFS gateway is not running");
    return found;
  };
  const restart = async (): Promise<void> => {
    await lab.kill("n1", "daemon");
    await lab.start("n1");
    await run("waitready --storage");
  };

  beforeAll(async () => {
    useVersion("8dd7795");
    try {
      lab = await Lab.up("suspension", { nodes: 1 });
      cluster = new LabCluster(lab);
      ip = (await lab.node("n1")).ip;
      await run("cluster bootstrap");
      await run("disk add loop,4G,1");
      await addUser(lab, "n1", "alice");
      await run("share create photos --user alice");
      sharePath = ((await lab.get("n1", "/1.0/shares/photos")) as ShareRow).path;
      await new SmbClient(lab, "n1", ip).write("alice", "photos", "note", secret);
      await inFileSystem(`${["public", "moved", "plain", "inner", "second"].map(createDirectory).join("\n")}
fs.mkdir("/public/inner", 0o755)
fs.symlink("${sharePath}", "/link"); fs.symlink("/volumes", "/upper"); fs.mkdir("/.snap/whole", 0o755)`);
      await run("nfs export create /all --fs shares --read-only");
      await run(`nfs export create /listed --fs shares --read-only --client ${ip}`);
      await run("nfs export create /public --fs shares --path /public");
      await run("nfs export create /public/inner --fs shares --path /inner");
      await run("enable nfs --cluster-id files --v4-min-version 0");
      await run("mesh setting set format 6");
    } finally {
      useVersion("current");
    }
  });
  afterEach(({ task }) => {
    if (task.result?.state === "fail") process.stderr.write(lab.logs(25));
  });
  afterAll(() => lab?.down());

  it("serves the open export until the update has finished, and then only the other exports", async () => {
    await restart();
    await expect.poll(() => readNote("/all"), patiently).toBe(secret);
    expect(await suspended()).toEqual([]);
    await run("mesh setting set format auto");
    await expect.poll(() => readNote("/all"), patiently).toBe("");
    expect([await readNote("/listed"), await read("/public/note")]).toEqual([secret, "public"]);
    expect(await run("nfs export list")).toMatch(/\/all .*suspended/);
    expect(await run("share show photos")).toContain(
      `${ip} can read without a password, through the NFS export /listed`,
    );
    const incidents = new LabIncidents(cluster);
    await incidents.follow("n1", await incidents.listed("n1", "CLIENT_REACHES_SHARES"));
    expect(await run("share show photos")).not.toContain("/listed");
  });

  it("serves the new directory of an export that is replaced between two reloads", async () => {
    await run("nfs export create /swap --fs shares --path /plain --client *");
    await expect.poll(() => read("/swap/note"), patiently).toBe("plain");
    process.kill(gateway().pid, "SIGSTOP");
    await run("nfs export remove /swap");
    await run("nfs export create /swap --fs shares --path /second --client *");
    const configured = ["grep", "/second", gateway().args.find((one) => one.endsWith("ganesha.conf")) ?? ""];
    await lab.waitFor("the new configuration", () => lab.run("n1", configured), minutes(1));
    process.kill(gateway().pid, "SIGCONT");
    await expect.poll(() => read("/swap/note"), patiently).toBe("second");
  });

  it("serves the other exports if directories have become a link or a file, or have vanished", async () => {
    for (const name of ["moved", "plain"])
      await run(`nfs export create /${name} --fs shares --path /${name} --client *`);
    await expect.poll(() => read("/plain/note"), patiently).toBe("plain");
    await inFileSystem(`fs.rename("/moved", "/elsewhere"); fs.symlink("/elsewhere", "/moved")
fs.rename("/plain", "/former"); fs.close(fs.open("/plain", "w", 0o644)); fs.rmdir("/public/inner")`);
    process.kill(gateway().pid, "SIGKILL");
    await expect.poll(() => read("/public/note"), { ...patiently, timeout: 150_000 }).toBe("public");
    const missing = () => conditionTexts(lab, "n1", "NFS_EXPORT_MISSING").then(String);
    await expect.poll(missing, patiently).toContain("/moved, /plain, /public/inner");
    await inFileSystem(`fs.unlink("/moved"); fs.rename("/elsewhere", "/moved")`);
    await expect.poll(() => read("/moved/note"), { ...patiently, timeout: 150_000 }).toBe("moved");
  }, 360_000);

  it("refuses every path to the share", async () => {
    const create = (path: string) => refusal(`nfs export create /new --fs shares --client * --path ${path}`);
    for (const path of ["/", "//volumes//", sharePath])
      expect.soft(await create(path), path).toContain("[SHARE_EXPOSED]");
    expect.soft(await create("/public/..")).toContain("[USAGE]");
    for (const path of ["/link", "/upper/microceph-shares", "/.snap/whole"])
      expect.soft(await create(path), path).toContain("[NOT_FOUND]");
    expect(await refusal("share create letters --user alice")).toContain("nfs export remove /all");
  });

  it("keeps the export suspended over the files of a removed share, until the advice is followed", async () => {
    await run("share remove photos");
    await restart();
    const incidents = new LabIncidents(cluster);
    const incident = await incidents.listed("n1", "NFS_EXPORT_SUSPENDED");
    expect([await suspended(), await readNote("/all")]).toEqual([["/all"], ""]);
    await incidents.follow("n1", incident);
    await expect
      .poll(async () => (await incidents.list("n1")).map(({ code }) => code), patiently)
      .not.toContain(incident.code);
    expect(await refusal("nfs export create /all --fs shares --client *")).toContain("former shares: photos");
  });

  it("refuses the export while a snapshot or Ceph's trash holds the files of a deleted share", async () => {
    const create = "nfs export create /all --fs shares --client *";
    await cluster.ceph("n1", "config", "set", "mgr", "mgr/volumes/pause_purging", "true");
    await cluster.ceph("n1", "fs", "subvolume", "rm", "shares", "photos", "microceph-shares");
    expect(await refusal(create)).toContain("which a snapshot of the file system contains");
    await inFileSystem(`fs.rmdir("/.snap/whole")`);
    expect(await refusal(create)).toContain("Ceph has not purged yet");
    await cluster.ceph("n1", "config", "set", "mgr", "mgr/volumes/pause_purging", "false");
    await expect.poll(() => refusal(create), patiently).toBe("");
  });
});
