// The container image under podman. It needs Debian's buildah, podman, runc and slirp4netns.
import { randomBytes } from "node:crypto";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { capture, type RunResult } from "#scripts/lab/run.ts";
import { failedS3Clients } from "#test/lab/support/s3-clients.ts";
import {
  type Container,
  loadImage,
  podman,
  runArguments,
  settings,
  tryPodman,
  Volume,
} from "./support/container.ts";

let image: string;
beforeAll(async () => {
  image = await loadImage();
});

it("has no built-in credentials", async () => {
  const result = await tryPodman(...runArguments, "--rm", "--network=none", image);
  expect(result).toMatchObject({ exitCode: 2, stderr: expect.stringContaining("have no defaults") });
});

describe("one volume", () => {
  let volume: Volume;
  let container: Container;
  const body = randomBytes(3_000_000).toString("hex");
  const isIntact = async (path: string): Promise<boolean> =>
    (await (await container.s3(path)).text()) === body;

  beforeAll(() => {
    volume = new Volume(image);
  });
  afterAll(() => volume?.[Symbol.asyncDispose]());

  it("completes a first start that was killed while it created the OSD", async () => {
    const killed = await volume.run();
    expect.soft(await killed.isHealthy()).toBe(false);
    await killed.shell("until ls /var/lib/microceph/data/osd/*/block 2>/dev/null; do sleep 0.1; done");
    await podman("kill", killed.id);
    await killed.exitCode();
    container = await volume.run();
    await container.untilReady();
    expect.soft(await container.isHealthy()).toBe(true);
    expect.soft(await container.logs()).toContain("keeps one copy");
    expect.soft(await container.shell("id -u; ceph osd ls | wc -l")).toBe("1000\n1");
    expect.soft((await container.s3("second/stopped", { method: "PUT", body })).status).toBe(200);
    expect.soft((await fetch(`${await container.endpoint()}/second/stopped`)).status).toBe(403);
  });

  it("serves the AWS SDK and CLI, rclone and restic", async () => {
    const inTree = [join(checkout, "scripts/lab/in-tree.sh"), "--with-clients", "sh", "-c"];
    const shell = (script: string): Promise<RunResult> =>
      capture("sh", [...inTree, script], { deadlineMs: 600_000 });
    const keys = { accessKey: settings.MICROCEPH_ACCESS_KEY, secretKey: settings.MICROCEPH_SECRET_KEY };
    const target = { ...keys, endpoint: await container.endpoint(), bucket: "clients" };
    expect(await failedS3Clients(shell, target)).toEqual([]);
  });

  it("keeps serving if HTTPS is requested on a port that the user may not open", async () => {
    expect(await container.shell("microceph enable rgw --https 2>&1 || true")).toContain("--ssl-port 8443");
    expect(await isIntact("second/stopped")).toBe(true);
  });

  it("refuses a second container", async () => {
    const second = await volume.run({ MICROCEPH_SECRET_KEY: "another" });
    expect(await second.exitCode()).toBe(3);
    expect(await container.isHealthy()).toBe(true);
  });

  it("is unhealthy while the gateway listens but the OSD hangs", async () => {
    const signal = (name: string): Promise<string> =>
      container.shell(`kill -${name} $(cut -d' ' -f1 /var/lib/microceph/supervisors/osd.*/child)`);
    await signal("STOP");
    expect.soft(await container.isHealthy()).toBe(false);
    await signal("CONT");
    await expect.poll(() => container.isHealthy(), { timeout: 120_000 }).toBe(true);
  });

  it("stops cleanly, and keeps its objects with a new address, host name and keys", async () => {
    await podman("stop", container.id);
    expect.soft(await container.exitCode(), await container.logs()).toBe(0);
    const statuses = await podman(
      ...[...runArguments, "--rm", "--network=none", `--volumes-from=${container.id}`, image],
      ...["bash", "-c", "cat /var/lib/microceph/supervisors/{mon,osd}.*/status"],
    );
    expect.soft(statuses.match(/"state":"stopped".*"lastExit":0,/g), statuses).toHaveLength(2);

    container = await volume.run({ MICROCEPH_ACCESS_KEY: "new-key", MICROCEPH_BUCKET: "third" });
    await container.untilReady();
    expect.soft(await isIntact("second/stopped")).toBe(true);
    expect.soft((await container.s3("second/stopped", {}, settings)).status).toBe(403);
  });

  it("keeps an object that it acknowledged just before it was killed", async () => {
    expect((await container.s3("third/killed", { method: "PUT", body })).status).toBe(200);
    await podman("kill", container.id);
    await container.exitCode();
    container = await volume.run({ MICROCEPH_ACCESS_KEY: "new-key" });
    await container.untilReady();
    expect(await isIntact("third/killed")).toBe(true);
  });
});

it("starts without a network", async () => {
  await using volume = new Volume(image);
  const container = await volume.run({}, { isOffline: true });
  await container.untilReady();
  expect(await container.isHealthy()).toBe(true);
});

it("is unhealthy when it is full, and serves again with a larger size", async () => {
  await using volume = new Volume(image);
  const small = await volume.run({ MICROCEPH_OSD_SIZE: "1G" });
  await small.untilReady();
  const body = randomBytes(40_000_000).toString("hex");
  expect((await small.s3("first/kept", { method: "PUT", body })).status).toBe(200);
  // With lower limits, one object fills the storage.
  await small.shell("for limit in nearfull backfillfull full; do ceph osd set-$limit-ratio 0.07; done");
  await expect.poll(() => small.isHealthy(), { timeout: 90_000, interval: 2000 }).toBe(false);
  await podman("stop", small.id);

  const same = await volume.run({ MICROCEPH_OSD_SIZE: "1G" });
  await expect
    .poll(() => same.logs(), { timeout: 90_000, interval: 1000 })
    .toContain("a larger MICROCEPH_OSD_SIZE");
  await podman("stop", same.id);
  expect.soft(await same.exitCode()).toBe(0);

  const large = await volume.run({ MICROCEPH_OSD_SIZE: "8G" });
  await large.untilReady();
  expect((await (await large.s3("first/kept")).text()) === body).toBe(true);
  expect((await large.s3("first/new", { method: "PUT", body: "new" })).status).toBe(200);
  await expect.poll(() => large.isHealthy(), { timeout: 90_000, interval: 2000 }).toBe(true);
});
