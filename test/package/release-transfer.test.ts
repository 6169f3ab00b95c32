// Three real daemons without Ceph get a release from a repository that real GnuPG has signed. Nothing is installed: the
// daemons run from a copy of the programs, with a `host-task` script that finds no obstacle.
import { cpSync, mkdtempSync, readFileSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it, vi } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { buildPath, programs } from "#scripts/package/programs.ts";
import { publisherContents } from "#scripts/package/publisher.ts";
import { sha256Of } from "#scripts/release/package-file.ts";
import { LabCluster, minutes } from "#test/lab/support/cluster.ts";
import { Lab } from "#test/lab/support/lab.ts";
import { makePackage, signedSample, TestRepository } from "#test/support/release-repository.ts";

const nodes = ["n1", "n2", "n3"];
const store = "/var/lib/microceph/updates";
const work = mkdtempSync(join(checkout, "dist/release-transfer-"));
const repository = new TestRepository(work);
const keyFile = join(repository.directory, "microceph-mesh.gpg");
const serverLog = join(work, "server.log");
const packageBytes = Number(process.env.TEST_PACKAGE_MIB ?? 40) * 2 ** 20;
let lab: Lab;
let cluster: LabCluster;

const shell = (node: string, script: string) => lab.run(node, ["sh", "-c", script], minutes(2));
const update = async (node: string, ...args: string[]): Promise<string> => {
  const { stdout, stderr } = await lab.exec(node, ["microceph", "update", ...args], minutes(10));
  return `${stdout}${stderr}`;
};
const holders = async (hash: string): Promise<string[]> => {
  const hashes = await Promise.all(nodes.map((node) => shell(node, `sha256sum ${store}/*.deb || true`)));
  return nodes.filter((_, at) => hashes[at]?.includes(`${hash}  `));
};
const partialBytes = async (node: string, hash: string): Promise<number> =>
  Number(await shell(node, `stat -c %s ${store}/${hash}.deb.part 2>/dev/null || echo 0`));

/** Publishes a release, and returns the hash of the package for this machine. */
function publish(version: string, bytes: number, fixes: string[] = []): string {
  const [own, other] = process.arch === "arm64" ? ["arm64", "amd64"] : ["amd64", "arm64"];
  const file = makePackage(work, version, { architecture: own, bytes, fixes });
  repository.publish(file, makePackage(work, version, { architecture: other, fixes }));
  return sha256Of(readFileSync(file));
}

beforeAll(async () => {
  const root = join(work, "programs");
  for (const { path } of programs) cpSync(join(checkout, path), join(root, path));
  symlinkSync(join(checkout, "node_modules"), join(root, "node_modules"));
  writeFileSync(join(root, buildPath), "1.0\n");
  writeFileSync(join(root, "host-task"), "#!/bin/sh\ncat /run/obstacle 2>/dev/null || true\n", {
    mode: 0o755,
  });
  vi.stubEnv("MICROCEPH_LAB_DAEMON", join(root, "bin/microcephd"));
  publish("1.0", 0);
  lab = await Lab.up("release-transfer", { nodes: 3, admission: "approve", ceph: "20" });
  cluster = new LabCluster(lab);
  await cluster.run("n1", "cluster", "bootstrap", "--defer-ceph");
  for (const node of ["n2", "n3"]) {
    const token = await cluster.run("n1", "cluster", "add", node);
    await cluster.run(node, "cluster", "join", token.trim(), "--defer-ceph");
  }
  await cluster.formed(nodes);
  // Only n2 can reach the server, which listens on its loopback interface.
  const serve = `python3 -u -m http.server --bind 127.0.0.1 --directory ${repository.directory} 8000`;
  await shell("n2", `setsid ${serve} >${serverLog} 2>&1 </dev/null &`);
  await vi.waitUntil(() => readFileSync(serverLog, "utf8").includes("Serving"), { timeout: 30_000 });
});

afterAll(async () => {
  await lab?.down();
  repository.close();
  rmSync(work, { recursive: true, force: true });
});

const statusOf = async (node: string): Promise<string> => JSON.stringify(await lab.get(node, "/1.0/status"));

it("contacts nothing without a repository, and only suggests the repository of a published package", async () => {
  expect(await update("n1", "check")).toContain("NO_RELEASE");
  const env = { MICROCEPH_PUBLISH_URL: "http://127.0.0.1:8000", MICROCEPH_PUBLISH_KEYRING: repository.key };
  for (const [path, content] of publisherContents(env)) writeFileSync(join(work, "programs", path), content);
  await lab.kill("n1", "daemon");
  await lab.start("n1");
  await cluster.formed(nodes);
  await expect.poll(() => statusOf("n1"), { timeout: 30_000 }).toContain("UPDATE_SOURCE_AVAILABLE");
  expect(await update("n1", "check")).toContain("NO_RELEASE");
  const advice = /microceph update channel --source http\S+ --key [\w/.-]+/.exec(await statusOf("n1"));
  await shell("n1", advice?.[0] ?? "false");
  expect(await update("n1", "check")).toContain("found no update");
  await expect.poll(() => statusOf("n1"), { timeout: 30_000 }).not.toContain("UPDATE_SOURCE_AVAILABLE");
});

it("refuses a wrong key", async () => {
  const wrongKey = join(signedSample, "stranger.gpg");
  await update("n1", "channel", "edge", "--source", "http://127.0.0.1:8000/", "--key", wrongKey);
  expect(await update("n1", "check")).toMatch(
    /on n2, .* not signed with the trusted key.*UPDATE_UNVERIFIED/s,
  );
  await update("n1", "channel", "--key", keyFile);
  expect(await update("n1", "check")).toContain("found no update");
});

it("sets and removes the weekly window", async () => {
  const set = await update("n1", "channel", "--window", "sun 3:05", "--time-zone", "Europe/Berlin");
  expect(set).toContain("every Sunday at 03:05 (Europe/Berlin), without reboots");
  expect(await update("n1", "channel", "--reboots", "yes")).toContain("03:05 (Europe/Berlin), with reboots");
  expect(await update("n1", "channel", "--time-zone", "Mars")).toContain("USAGE");
  expect(await update("n1", "channel", "--window", "none")).toMatch(/Automatic updates: +off/);
});

it("announces a security update on every member, unless updates are held", async () => {
  publish("2.0", 1000, ["CVE-2026-0001"]);
  expect(await update("n1", "check")).toContain("fixes 1 security problem");
  const incidents = () =>
    expect.poll(async () => JSON.stringify(await lab.get("n3", "/1.0/status")), { timeout: 30_000 });
  await incidents().toContain("SECURITY_UPDATE_AVAILABLE");
  await update("n1", "hold");
  await incidents().not.toContain("SECURITY_UPDATE_AVAILABLE");
  expect(await update("n1", "check", "--download")).toContain("UPDATES_HELD");
  await update("n1", "unhold");
});

it("refuses a package with a changed byte, and an index that is replayed", async () => {
  const index = join(repository.directory, "dists/edge/InRelease");
  const earlier = readFileSync(index);
  // The date of an index has a resolution of one second, and the next index must have a later date.
  await vi.waitUntil(() => !earlier.includes(`Date: ${new Date().toUTCString()}`), { timeout: 5000 });
  const hash = publish("2.1", 1000);
  for (const { file } of JSON.parse(repository.read("dists/edge/releases.json"))[0].packages) {
    const path = join(repository.directory, file);
    writeFileSync(
      path,
      readFileSync(path).map((byte, at) => (at === 5000 ? byte ^ 1 : byte)),
    );
  }
  expect(await update("n1", "check", "--download")).toMatch(/expected hash.*UPDATE_UNVERIFIED/s);
  expect(await holders(hash)).toEqual([]);
  const current = readFileSync(index);
  writeFileSync(index, earlier);
  expect(await update("n1", "check")).toContain("an earlier check found a newer index");
  writeFileSync(index, current);
});

it("downloads once, and continues a transfer over the mesh after the receiver was killed", async () => {
  const hash = publish("3.0", packageBytes);
  const first = update("n1", "check", "--download");
  await expect.poll(() => partialBytes("n3", hash), { timeout: 300_000, interval: 50 }).toBeGreaterThan(0);
  await lab.kill("n3", "daemon");
  expect(await first).toContain("on n3, ");
  const inode = await shell("n3", `stat -c '%i %w' ${store}/${hash}.deb.part`);
  await lab.start("n3");
  await cluster.formed(nodes);
  expect(await update("n1", "check", "--download")).toContain("Version 3.0, with Ceph");
  expect(await holders(hash)).toEqual(nodes);
  expect(await shell("n3", `stat -c '%i %w' ${store}/${hash}.deb`)).toBe(inode);
  expect(readFileSync(serverLog, "utf8").match(/GET \/pool\/microceph-mesh_3\.0/g)).toHaveLength(1);
});

it("repairs a damaged copy, and names a member that cannot install", async () => {
  const hash = /\w{64}/.exec(await shell("n2", `ls ${store}/*.deb`))?.[0] ?? "";
  await shell("n1", `printf damage | dd of=${store}/${hash}.deb bs=1 seek=9000 conv=notrunc`);
  await shell("n1", "echo dpkg was interrupted >/run/obstacle");
  expect(await update("n3", "check", "--download")).toMatch(/on n1, dpkg was interrupted.*RELEASE_REFUSED/s);
  expect(await holders(hash)).toEqual(nodes);
  await shell("n1", "rm /run/obstacle");
});

it("reads a directory that only one member has, and stops at a full disk", async () => {
  const hash = publish("4.0", 4 * 2 ** 20);
  await shell("n3", `mkdir -p /run/usb && mount --bind ${repository.directory} /run/usb`);
  await shell("n2", `mount -t tmpfs -o size=2m tmpfs ${store}`);
  await update("n1", "channel", "--source", "/run/usb");
  expect(await update("n1", "check", "--download")).toMatch(/on n2, the disk of .* but needs .*DISK_FULL/s);
  expect(await partialBytes("n2", hash)).toBe(0);
  await shell("n2", `umount ${store}`);
  expect(await update("n1", "check", "--download")).toContain("Version 4.0, with Ceph");
  expect(await holders(hash)).toEqual(nodes);
  for (const node of nodes)
    expect((await shell(node, `ls ${store}/*.deb`)).trim()).toBe(`${store}/${hash}.deb`);
  expect(await update("n1", "channel", "--source", "none")).toMatch(/Repository: +none/);
});

it("keeps --source none after a restart, whereas a new cluster adopts the package's repository", async () => {
  await lab.kill("n1", "daemon");
  await lab.start("n1");
  await cluster.formed(nodes);
  expect(await update("n1", "channel")).toMatch(/Repository: +none/);
  expect(await statusOf("n1")).not.toContain("UPDATE_SOURCE_AVAILABLE");
  await lab.add("n4", { admission: "approve", ceph: "20" });
  await cluster.run("n4", "cluster", "bootstrap", "--defer-ceph");
  expect(await update("n4", "channel")).toMatch(
    /Repository: +http:\/\/127.0.0.1:8000\n.*Automatic updates: +off/s,
  );
});
