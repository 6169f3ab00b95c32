// The one test on real Ceph in `npm test`: what an owner relies on most, judged by the data that a client reads back.
// The tests run in order.
import { createHash, randomBytes } from "node:crypto";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { PlacedReport } from "#api/contract/services.ts";
import type { S3User } from "#features/access/s3/contract.ts";
import { stopAfterFailure } from "#test/support/stop-after-failure.ts";
import { BackupHost, signedCurl } from "./support/backup-data.ts";
import { LabCluster, minutes } from "./support/cluster.ts";
import { trio } from "./support/healthy-trio.ts";
import { Lab } from "./support/lab.ts";
import { labSuite, rootTest } from "./support/lab-suite.ts";
import { addUser, SmbClient } from "./support/smb-client.ts";

const sha256 = (text: string): string => createHash("sha256").update(text).digest("hex");

labSuite("an owner's first day", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let smb: SmbClient;
  let s3: (name: string, options?: string, input?: string) => Promise<string>;
  let survivor: string;
  /** The checksum of each file in the share, which is also an object in the bucket. */
  const written = new Map<string, string>();

  const run = (line: string): Promise<string> => cluster.run("n4", ...line.split(" "));

  async function write(name: string): Promise<void> {
    const text = randomBytes(300_001).toString("hex");
    await smb.write("alice", "photos", name, text);
    await s3(name, "-X PUT -H 'Content-Type: text/plain' --data-binary @-", text);
    written.set(name, sha256(text));
  }

  async function expectAllData(directory = ""): Promise<void> {
    for (const [name, checksum] of written) {
      expect(sha256(await smb.read("alice", "photos", directory + name)), `the file ${name}`).toBe(checksum);
      expect(sha256(await s3(name)), `the object ${name}`).toBe(checksum);
    }
  }

  beforeAll(async () => {
    lab = await Lab.up("journey", { nodes: 3 });
    cluster = new LabCluster(lab);
  });
  afterAll(() => lab?.down());
  stopAfterFailure();

  it("three hosts form a cluster, and create a share", async () => {
    await cluster.formedWithDisks(trio);
    expect(await cluster.monitors("n2")).toEqual(trio);
    const vip = (await lab.node("n1")).ip.replace(/\.\d+$/, ".100");
    await addUser(lab, "n1", "alice");
    await cluster.run("n1", "share", "create", "photos", "--vip", `${vip}/24`);
    smb = new SmbClient(lab, "n4", vip);
  });

  // Gate: mesh
  it("a fourth host waits until it is approved", async () => {
    await lab.add("n4");
    const words = await lab.waitFor(
      "n2 to list n4 as pending",
      async () => (await lab.mesh("n2")).pending.find(({ name }) => name === "n4")?.fingerprint,
      minutes(2),
    );
    await expect.poll(() => run("mesh fingerprint"), { timeout: 60_000, interval: 500 }).toContain(words);
    await cluster.waitsForApproval("n2", "n4");
    expect(await cluster.run("n2", "mesh", "approve", "n4")).toContain(words);
    await cluster.formed([...trio, "n4"]);
    await run("waitready --timeout 120");
  });

  it("the share and S3 store data", async () => {
    await run("enable rgw --port 8080");
    const { keys }: S3User = JSON.parse(await run("s3 user add app --format json"));
    const [curl, bucket] = [keys.map(signedCurl).join(), `http://${(await lab.node("n4")).ip}:8080/docs`];
    s3 = (name, options = "", input = "") =>
      lab.run("n4", ["sh", "-c", `${curl} ${options} ${bucket}/${name}`], { ...minutes(2), input });
    await run("s3 bucket create docs --owner app");
    await write("before");
    await expectAllData();
    await cluster.healthy("n1");
  });

  it("the share's host is lost, and the others report that and serve all data", async () => {
    const { nodes } = (await lab.get("n1", "/1.0/services/smb")) as PlacedReport;
    const lost = nodes[0]?.node ?? "";
    expect(trio).toContain(lost);
    survivor = lost === "n1" ? "n2" : "n1";
    // A lab host keeps its network stack when its processes are killed, so its cable is pulled too.
    await lab.cut(lost);
    await lab.kill(lost, "all");
    const isReported = async (): Promise<boolean | undefined> =>
      (await lab.cephStatus(survivor)).incidents?.some(({ code }) => code === "HOST_DOWN");
    await lab.waitFor("the incident HOST_DOWN", isReported, minutes(2));
    // Only the connection is tried again. The first data that arrives must be right.
    const connect = ["timeout", "10", ...smb.command("alice", "photos"), "-c", "ls"];
    await lab.waitFor("the share to answer", () => lab.run("n4", connect), { ...minutes(3), everyMs: 1000 });
    await write("after");
    await expectAllData();
  });

  // Gate: backup
  rootTest("a backup brings deleted files and objects back", "mounts", async () => {
    const host = new BackupHost(lab, survivor);
    await host.attachDisk("200M");
    await host.sh("microceph backup target add usb /mnt/usb/backup");
    await host.useCheapKey("/mnt/usb/backup");
    await host.sh("microceph backup run");
    for (const name of written.keys()) {
      await smb.run("alice", "photos", `del ${name}`);
      await s3(name, "-X DELETE");
    }
    expect((await smb.run("alice", "photos", "ls")) + (await s3(""))).not.toMatch(/before|after/);
    await smb.write("alice", "photos", "newer", "not in the backup");

    const output = await host.sh("microceph backup restore photos; microceph backup restore bucket:docs");
    await expectAllData(`${/restored-[\d-]+/.exec(output)?.[0]}/`);
    expect(await smb.read("alice", "photos", "newer")).toBe("not in the backup");
  });
});
