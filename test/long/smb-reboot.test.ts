// Clients write files through `cluster reboot`. Only systemd is a stand-in (rebooting-host). The tests run in order.
import { createHash, randomBytes } from "node:crypto";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import { afterAll, beforeAll, expect, it } from "vitest";
import type { PlacedReport } from "#api/contract/services.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { DurableClient, type DurableFile, SmbRefusal, statuses } from "#test/lab/support/durable-client.ts";
import { makeHealthy, trio } from "#test/lab/support/healthy-trio.ts";
import { shutDownHost } from "#test/lab/support/host-shutdown.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { labSuite } from "#test/lab/support/lab-suite.ts";
import { addUser, SmbClient } from "#test/lab/support/smb-client.ts";
import { WebPage } from "#test/lab/support/web-page.ts";

labSuite("open SMB files during reboots", () => {
  let lab: Lab;
  let cluster: LabCluster;
  let vip: string;
  let client: DurableClient;

  const gatewayHost = async (): Promise<string> =>
    ((await lab.get("n1", "/1.0/services/smb")) as PlacedReport).nodes[0]?.node ?? "";
  const reconnect = (): Promise<unknown> =>
    lab.waitFor("the gateway to accept the client", () => client.connect(), minutes(2));

  async function connectTo(server: string): Promise<void> {
    client?.disconnect();
    client = new DurableClient({
      holder: lab.hosts.node("n4").holder,
      server,
      share: "photos",
      user: "alice",
    });
    await reconnect();
  }

  /** Writes blocks until `isDone`. Like a real client, it reclaims its handle and resends after a broken connection. */
  async function copy(
    file: DurableFile,
    isDone: () => boolean,
  ): Promise<{ digest: string; reclaims: number }> {
    const digest = createHash("sha256");
    let reclaims = 0;
    for (let offset = 0; !isDone(); offset += 4096) {
      const block = randomBytes(4096);
      digest.update(block);
      await client.write(file, offset, block).catch(async (error: unknown) => {
        if (error instanceof SmbRefusal) throw error;
        const brokenAt = performance.now();
        await reconnect();
        await client.reclaim(file);
        await client.write(file, offset, block);
        reclaims += 1;
        process.stderr.write(`the copy paused for ${Math.round(performance.now() - brokenAt)} ms\n`);
      });
      await delay(50);
    }
    return { digest: digest.digest("hex"), reclaims };
  }

  /** Does systemd's part, until each host has rebooted once. */
  async function rebootOnRequest(hosts: readonly string[] = trio): Promise<void> {
    const left = new Set(hosts);
    while (left.size > 0) {
      const findHost = async (): Promise<string | false> => {
        for (const host of left)
          if ((await lab.exec(host, ["test", "-e", "/run/reboot-requested"])).exitCode === 0) return host;
        return false;
      };
      const host = await lab.waitFor("a host to request its reboot", findHost, {
        ...minutes(5),
        everyMs: 1000,
      });
      await shutDownHost(lab, host);
      await lab.start(host);
      left.delete(host);
    }
  }

  beforeAll(async () => {
    process.env.MICROCEPH_LAB_DAEMON = join(checkout, "test/lab/support/rebooting-host/microcephd");
    lab = await Lab.up("smb-reboot", { nodes: 3 });
    cluster = new LabCluster(lab);
    await Promise.all([makeHealthy(cluster), lab.add("n4", { bare: true })]);
    vip = (await lab.node("n1")).ip.replace(/\d+$/, "100");
    await addUser(lab, "n1", "alice");
    await cluster.run("n1", "share", "create", "photos");
    await cluster.settled("n1");
  });
  afterAll(async () => {
    client?.disconnect();
    await lab?.down();
    delete process.env.MICROCEPH_LAB_DAEMON;
  });

  it("reboots one node from the page, after the writers of its gateway have finished", async () => {
    const host = await gatewayHost();
    const other = trio.find((one) => one !== host) ?? "";
    await connectTo((await lab.node(host)).ip);
    const file = await client.open("letter");
    const { stdout, stderr } = await cluster.cli(other, "cluster", "reboot", host, "--dry-run");
    expect.soft(stdout.match(/^\d\. .*/gm)).toEqual([`1. reboot ${host}`]);
    expect.soft(stdout + stderr).toContain("letter");
    expect.soft((await cluster.cli(other, "cluster", "reboot", "n7")).stderr).toContain("[NOT_FOUND]");

    await using web = await WebPage.open(lab, other, "n4");
    await web.go("Nodes");
    await web.choose(host, "Reboot");
    await web.sees(`Reboot ${host}.`, web.dialog);
    await web.inspect("reboot-one-node");
    await web.confirm("accept downtime");
    const progress = async (): Promise<string> => JSON.stringify(await lab.get(other, "/1.0/update/rollout"));
    await expect.poll(progress, { timeout: 300_000, interval: 500 }).toContain("clients are writing files");
    expect((await lab.exec(host, ["test", "-e", "/run/reboot-requested"])).exitCode).toBe(1);
    await client.close(file);
    await web.go("Overview");
    await web.sees(`The reboot of ${host} is in progress`, web.card("In progress"));
    await web.inspect("reboot-one-node-overview");
    expect.soft(await web.card("In progress").innerText()).not.toMatch(/permit|step 1 of/);
    await rebootOnRequest([host]);
    await web.go("Updates and power");
    await web.sees(`The reboot of ${host} has finished.`, web.page, 300_000);
    await web.inspect("reboot-one-node-finished");
  }, 900_000);

  it("copies a file through a reboot of all hosts without an error, and keeps its lock", async () => {
    await cluster.run("n1", "enable", "ingress", "--vip", `${vip}/24`);
    await cluster.settled("n1");
    await connectTo(vip);
    const file = await client.open("film");
    await client.lock(file);
    const { stdout, stderr } = await cluster.cli("n1", "cluster", "reboot", "--dry-run");
    expect.soft(stdout + stderr).not.toMatch(/unable to keep|could not be listed/);
    let isDone = false;
    async function reboot(): Promise<void> {
      // The command ends when its own host reboots.
      const command = lab.exec("n1", ["microceph", "cluster", "reboot"], minutes(15));
      await Promise.all([
        rebootOnRequest(),
        command.then(({ stderr }) => expect(stderr).not.toContain("REFUSED")),
      ]);
      const rollout = (): Promise<unknown> => lab.get("n1", "/1.0/update/rollout").catch(() => null);
      await expect
        .poll(rollout, { timeout: 300_000, interval: 1000 })
        .toMatchObject({ rollout: { state: "succeeded" } });
      isDone = true;
    }
    const [{ digest, reclaims }] = await Promise.all([copy(file, () => isDone), reboot()]);
    expect(reclaims).toBeGreaterThan(0);
    expect(await client.isLocked(file)).toBe(true);
    await client.close(file);
    const read = [
      ...new SmbClient(lab, "n4", vip).command("alice", "photos"),
      "--stderr",
      "-c",
      "get film -",
    ];
    expect(await lab.run("n4", ["sh", "-c", '"$@" | sha256sum', "sh", ...read], minutes(2))).toContain(
      digest,
    );
  }, 1_200_000);

  it("starts empty when the gateway's host fails after a planned move", async () => {
    const file = await client.open("crashed");
    await cluster.run("n1", "restart", "ingress", "--target", await gatewayHost());
    await reconnect();
    await client.reclaim(file);
    await client.lock(file);
    const host = await gatewayHost();
    await lab.cut(host);
    await lab.kill(host, "all");
    await reconnect();
    await expect(client.reclaim(file)).rejects.toMatchObject({ status: statuses.notFound });
  });
});
