// With a real shell, apt and dpkg, which install into a directory, and with real HTTP servers.
import { execFile, execFileSync } from "node:child_process";
import { createHash } from "node:crypto";
import { once } from "node:events";
import {
  existsSync,
  mkdirSync,
  mkdtempSync,
  readdirSync,
  readFileSync,
  rmSync,
  writeFileSync,
} from "node:fs";
import { createServer } from "node:http";
import type { AddressInfo } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { requestOfLine } from "#features/lifecycle/members/pasted-line.ts";
import { installLine, type LineFacts } from "#features/lifecycle/releases/install-line.ts";
import { joinLine } from "#features/lifecycle/releases/join-line.ts";
import { offerPackage } from "#features/lifecycle/releases/offer-package.ts";
import { bytesPerSecond, PackageServer } from "#features/lifecycle/releases/package-server.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { makePackage, sampleKey, signedSample } from "#test/support/release-repository.ts";
import { ownArchitecture } from "#version/architecture.ts";

const work = mkdtempSync(join(tmpdir(), "offer-"));
const { signal } = new AbortController();
const deb = makePackage(work, "9.1", { architecture: ownArchitecture, bytes: 600_000 });
const bytes = readFileSync(deb);
const file = {
  architecture: ownArchitecture,
  size: bytes.length,
  sha256: createHash("sha256").update(bytes).digest("hex"),
};

const server = new PackageServer();
let url = "";
let requests: string[] = [];
let pool: Buffer | null = bytes;
const repository = createServer(({ url: path = "" }, response) => {
  requests.push(path);
  if (path.startsWith("/moved/")) return void response.writeHead(302, { location: path.slice(6) }).end();
  const index = join(signedSample, path);
  const content = path.includes("/pool/") ? pool : existsSync(index) ? readFileSync(index) : null;
  response.writeHead(content === null ? 404 : 200, { "content-length": content?.length ?? 0 }).end(content);
});

beforeAll(async () => {
  await once(repository.listen(0, "127.0.0.1"), "listening");
  url = `http://127.0.0.1:${(repository.address() as AddressInfo).port}`;
});
afterEach(async () => {
  await server.stop();
  [requests, pool] = [[], bytes];
});
afterAll(() => {
  repository.close();
  rmSync(work, { recursive: true });
});

/** A host without packages. Its user is imitated, so that anybody can run the test. */
function newHost(userId = 0, sources = "", root = mkdtempSync(join(work, "host-"))) {
  for (const directory of [
    "bin",
    "tmp",
    "etc/apt",
    "var/lib/dpkg",
    "var/log/apt",
    "var/cache/apt/archives/partial",
    "var/lib/apt/lists/partial",
  ])
    mkdirSync(join(root, directory), { recursive: true });
  writeFileSync(join(root, "var/lib/dpkg/status"), "");
  writeFileSync(join(root, "sources.list"), sources);
  writeFileSync(
    join(root, "apt.conf"),
    `Dir "${root}"; Dir::Etc::sourcelist "${root}/sources.list"; DPkg::Options { "--root=${root}"; "--log=${root}/log"; "--force-not-root"; };`,
  );
  const programs = {
    id: `echo ${userId}`,
    mktemp: `/bin/mktemp -dp ${root}/tmp`,
    sudo: `echo "$*" >>${root}/sudo.log; exec "$@"`,
    dpkg: `exec /usr/bin/dpkg --root=${root} --log=${root}/log --force-not-root "$@"`,
    microceph: 'echo "microceph $* reads $(cat) and finds $(ls $MICROCEPH_STATE_DIR)"',
  };
  for (const [name, script] of Object.entries(programs))
    writeFileSync(join(root, "bin", name), `#!/bin/sh\n${script}\n`, { mode: 0o755 });
  const env = {
    PATH: `${root}/bin:/usr/bin:/bin`,
    APT_CONFIG: join(root, "apt.conf"),
    DPKG_ADMINDIR: join(root, "var/lib/dpkg"),
    MICROCEPH_STATE_DIR: join(root, "state"),
  };
  return async (line: string, shell = "sh") => {
    const { promise, resolve } = Promise.withResolvers<{ hasFailed: boolean; output: string }>();
    execFile(shell, ["-c", line], { env, cwd: root }, (error, stdout, stderr) =>
      resolve({ hasFailed: error !== null, output: stdout + stderr }),
    );
    const result = await promise;
    expect([...readdirSync(join(root, "tmp")), ...readdirSync(join(root, "etc/apt"))]).toEqual([]);
    expect(readdirSync(join(root, "var/cache/apt/archives"), { recursive: true }).join()).not.toContain(
      ".deb",
    );
    expect(existsSync(join(root, "opt/microceph/packaged/payload")), result.output).toBe(!result.hasFailed);
    return result;
  };
}

/** The line for a file that the repository has, and that the member reads from `location`. */
async function lineFor(location: string, changes: Partial<LineFacts> = {}): Promise<string> {
  return installLine({
    build: "9.1",
    expiresAtMs: Date.now() + 600_000,
    repository: `${url}/moved`,
    member: await server.offer("127.0.0.1", [{ ...file, location }], 600_000),
    packages: [
      { architecture: "other", sha256: "0".repeat(64), size: 1, file: "pool/other.deb" },
      { ...file, file: "pool/a.deb" },
    ],
    ...changes,
  });
}

it("installs from the repository without the member, and does nothing the second time", async () => {
  const [paste, line] = [newHost(), await lineFor(deb)];
  await server.stop();
  expect(line).not.toContain("\n");
  expect(await paste(line, "bash")).toMatchObject({ hasFailed: false });
  expect(await paste(line)).toEqual({
    hasFailed: false,
    output: "MicroCeph Mesh 9.1 is already installed.\n",
  });
  expect(requests).toEqual(["/moved/pool/a.deb", "/pool/a.deb"]);
});

it("shuts the join window and then joins, also after an interrupted dpkg and a second time", async () => {
  const root = mkdtempSync(join(work, "host-"));
  const [paste, line] = [newHost(0, "", root), joinLine(await lineFor(deb), "TOKEN")];
  mkdirSync(join(root, "var/lib/dpkg/updates"));
  writeFileSync(join(root, "var/lib/dpkg/updates/0000"), "");
  const joined = expect.stringContaining("microceph cluster join - reads TOKEN and finds window-shut\n");
  for (const shell of ["bash", "sh"])
    expect(await paste(line, shell)).toEqual({ hasFailed: false, output: joined });
});

it("does not join after a failed installation, and hides the token from sudo's log", async () => {
  const root = mkdtempSync(join(work, "host-"));
  const { output } = await newHost(1000, "", root)(joinLine(await lineFor(deb), "TOKEN"));
  expect(output).not.toContain("cluster join");
  const paste = newHost(1000, "", root);
  mkdirSync(join(root, "opt/microceph/packaged/payload"), { recursive: true });
  await paste(joinLine("true", "TOKEN"));
  const log = readFileSync(join(root, "sudo.log"), "utf8");
  expect([log.includes("cluster join"), log.includes("TOKEN")]).toEqual([true, false]);
});

it("gets the repository's file through the member, and keeps the repository's address as text", async () => {
  const repository = `${url}/dists/'$(exit)";\`exit\`\u0003!&`;
  const line = await lineFor(`${url}/pool/a.deb`, { repository, packages: [{ ...file, file: "a.deb" }] });
  expect(line).toMatch(/^[ -~]+$/);
  expect(await newHost()(line)).toMatchObject({ hasFailed: false });
  expect(requests.map(decodeURIComponent)).toEqual([`${repository.slice(url.length)}/a.deb`, "/pool/a.deb"]);
});

it("gives a machine from the stick the same package and token, without a shell", async () => {
  const line = joinLine(await lineFor(deb, { repository: `${url}/it's` }), "TO-KEN_1");
  const urls = [
    `${url}/it's/pool/a.deb`,
    expect.stringMatching(`^http://127.0.0.1:\\d+/${file.sha256}.deb$`),
  ];
  const expected = {
    token: "TO-KEN_1",
    package: { build: "9.1", sha256: file.sha256, size: file.size, urls },
  };
  const mailed = ` ${line.replace(/.{76}/g, "$&\r\n")}\n`;
  for (const pasted of [line, mailed]) expect(requestOfLine(pasted, ownArchitecture)).toEqual(expected);
  expect(requestOfLine(line, "riscv64")).toEqual({ token: "TO-KEN_1" });
  const offline = joinLine(await lineFor(deb, { repository: null, member: "http://[fd00::1]:6801" }), "T");
  expect(requestOfLine(offline, ownArchitecture).package?.urls).toEqual([
    `http://[fd00::1]:6801/${file.sha256}.deb`,
  ]);
  for (const part of ["", "reboot", line.slice(100), line.slice(0, line.indexOf("KEN_1"))])
    expect(() => requestOfLine(part, ownArchitecture)).toThrow("this is not the whole line");
});

it("installs nothing after a wrong hash, an ended offer, or on another architecture", async () => {
  const expectRefusal = async (line: string, text: string, paste = newHost()): Promise<void> =>
    expect(await paste(line)).toEqual({ hasFailed: true, output: expect.stringContaining(text) });
  pool = Buffer.from(bytes).fill(1, 5000, 5100);
  await expectRefusal(await lineFor(`${url}/pool/a.deb`), `${file.sha256}.deb has the wrong hash.`);
  await expectRefusal(await lineFor(deb, { expiresAtMs: Date.now() - 1000 }), "Error: This line has expired");
  await expectRefusal(await lineFor(deb, { packages: [] }), `has no package for ${ownArchitecture}.`);
  await expectRefusal(await lineFor(deb), "Error: Only root can install.", newHost(1000));
  const fromDvd = newHost(0, "deb cdrom:[Debian GNU/Linux 13.1.0 _Trixie_]/ trixie main\n");
  await expectRefusal(await lineFor(deb), "Error: apt still uses the installation disc.", fromDvd);
  const line = await lineFor(deb, { repository: null });
  await server.stop();
  await expectRefusal(line, "Error: The package could not be downloaded");
});

it("serves only the package, at one rate for all connections, until the offer ends", async () => {
  const offer = (lifetimeMs: number) => server.offer("127.0.0.1", [{ ...file, location: deb }], lifetimeMs);
  const member = await offer(600_000);
  const address = `${member}/${file.sha256}.deb`;
  for (const path of ["/", `/${"0".repeat(64)}.deb`, deb])
    expect((await fetch(member + path)).status).toBe(404);
  expect((await fetch(address, { method: "PUT" })).status).toBe(404);
  const startedAt = performance.now();
  const copies = await Promise.all([1, 2, 3, 4].map(async () => (await fetch(address)).bytes()));
  expect(copies.every((copy) => bytes.equals(copy))).toBe(true);
  // The last chunk need not wait for its own share of the time.
  expect(performance.now() - startedAt).toBeGreaterThan((3500 * file.size) / bytesPerSecond);
  expect(await offer(1)).toBe(member);
  await expect.poll(() => fetch(address).then(({ status }) => status, String)).toContain("fetch failed");
});

interface Facts {
  readonly build: string;
  readonly isOffline?: boolean;
  readonly unfinishedUpdate?: object;
}

/** Asks n1 of a cluster for the line. */
function clusterOf(nodes: Record<string, Facts>, services: Record<string, unknown> = {}, keptIn = work) {
  const stateDir = mkdtempSync(join(work, "state-"));
  const inventory = { status: 200, body: { type: "sync", metadata: { architecture: "amd64", files: [] } } };
  const cluster = partialMember({
    self: "n1",
    options: { settings: { stateDir } },
    publicAddress: () => "127.0.0.1",
    forward: async () => inventory,
    deps: { now: Date.now, inject: async () => inventory },
    presence: { stateOf: (id) => (nodes[id]?.isOffline ? "failed" : "alive") },
    journal: { members: () => new Map(Object.keys(nodes).map((name) => [name, { name, handle: name }])) },
    document: {
      view: () => ({ services, nodes, labels: {} }),
      setService: (key, value) => Object.assign(services, { [key]: value }),
    },
  });
  return (path?: string) => offerPackage(cluster, server, { path, installation: "deb" }, signal, keptIn);
}

const current = { build: "9.1" };

it("takes the hashes from the signed list of any channel, if the repository still has the files", async () => {
  const source = { location: url, key: sampleKey(), setAt: new Date().toISOString() };
  const ask = clusterOf({ n1: current }, { "update.source": source });
  const { line, packages } = await ask();
  const lists = join(signedSample, "dists/edge/by-hash/SHA256");
  const [listed] = JSON.parse(readFileSync(join(lists, readdirSync(lists)[0] ?? ""), "utf8"));
  expect(packages).toHaveLength(2);
  for (const { architecture, sha256, size, file } of listed.packages) {
    expect(packages).toContainEqual({ architecture, sha256, url: `${url}/${file}` });
    expect(line).toContain(`${architecture}) hash=${sha256} size=${size} file=${file};;`);
  }
  const stranger = clusterOf(
    { n1: current },
    { "update.source": { ...source, key: sampleKey("stranger.gpg") } },
  );
  await expect(stranger()).rejects.toMatchObject({ code: "NO_RELEASE" });
  pool = null;
  await expect(ask()).rejects.toMatchObject({
    code: "NO_RELEASE",
    hint: expect.stringContaining("--package FILE"),
  });
});

it("serves the file from which this member was installed, unless that file is damaged", async () => {
  const keptIn = mkdtempSync(join(work, "kept-"));
  const ask = clusterOf({ n1: current }, {}, keptIn);
  writeFileSync(join(keptIn, "9.1.deb"), "");
  await expect(ask()).rejects.toMatchObject({ code: "NO_RELEASE" });
  writeFileSync(join(keptIn, "9.1.deb"), bytes);
  expect(await newHost()((await ask()).line)).toMatchObject({ hasFailed: false });
});

it("serves the file that root has named, also later, and keeps a downloaded release", async () => {
  const later = { build: "9.2", ceph: "", etcd: "", packages: [], index: null };
  const services = { "update.packages": [later] };
  const ask = clusterOf({ n1: current }, services);
  await expect(ask(makePackage(work, "9.0"))).rejects.toThrow(
    "has the version 9.0, but the cluster runs 9.1",
  );
  await ask(deb);
  expect(services["update.packages"]).toMatchObject([current, later]);
  await server.stop();
  expect(await newHost()((await ask()).line)).toMatchObject({ hasFailed: false });
  expect(requests).toEqual([]);
});

it("refuses a package that was repacked from an installed one", async () => {
  const directory = mkdtempSync(join(work, "repack-"));
  const admin = join(directory, "dpkg");
  mkdirSync(join(admin, "info"), { recursive: true });
  writeFileSync(join(admin, "info/microceph-mesh.list"), `${deb}\n`);
  // This host has already returned to a repacked package once.
  const status = `Package: microceph-mesh\nStatus: install ok installed\nVersion: 9.1\nArchitecture: all\nMaintainer: a\nDescription: b\nRepacked: yes\n\n`;
  writeFileSync(join(admin, "status"), status);
  const script = join(signedSample, "..", "../../packaging/deb/repack");
  execFileSync("sh", [script, "microceph-mesh", directory], {
    env: { ...process.env, DPKG_ADMINDIR: admin },
  });
  await expect(clusterOf({ n1: current })(join(directory, "previous.deb"))).rejects.toThrow("was repacked");
});

it("waits for the end of an update, but not for an offline member", async () => {
  const unfinishedUpdate = { previous_build: "9.0", kept_units: [], since: new Date().toISOString() };
  const updated = { ...current, unfinishedUpdate };
  const ask = (n1: Facts, n2: Facts) => clusterOf({ n1, n2 })(deb);
  await expect(ask(updated, { build: "9.0" })).rejects.toThrow("different versions: 9.1 on n1; 9.0 on n2");
  await expect(ask(updated, updated)).rejects.toThrow("an update is unfinished");
  expect(await ask(updated, { build: "9.0", isOffline: true })).toMatchObject(current);
  // n2 has missed an undo.
  expect(await ask(current, { build: "9.2", isOffline: true })).toMatchObject(current);
});
