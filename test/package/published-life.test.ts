// From a maintainer's tag to an owner's security update, without a package that the owner has built. The release workflow
// really builds the package, and publishes it on a stand-in for GitHub. Stock Debian 13 machines install it from there.
// Stand-ins also replace the release check, which takes over an hour, the image, and the download of Debian's sources.
// The rebuild is a light package, and updates.test.ts installs full ones. The cases build on each other.
import { mkdtempSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, afterEach, beforeAll, expect, it } from "vitest";
import { type RunResult, run } from "#scripts/lab/run.ts";
import { sha256Of } from "#scripts/release/package-file.ts";
import { plainName } from "#scripts/release/releases.ts";
import { createKeys, SigningKey } from "#scripts/release/signing-key.ts";
import { WebPage } from "#test/lab/support/web-page.ts";
import { shortBuild } from "#version/build-text.ts";
import { isHealthy } from "./support/clients.ts";
import { GithubStandIn } from "./support/github-stand-in.ts";
import { LightPackages } from "./support/light-packages.ts";
import { PublicGithub } from "./support/public-github.ts";
import {
  allPassed,
  promoted,
  promotion,
  ReleaseWorkflow,
  schedule,
  tagPush,
} from "./support/release-workflow.ts";
import { addSmallImage } from "./support/small-build.ts";
import { browserDirectory, browserIn, downloadBrowser } from "./support/stock-browser.ts";
import { type StockMachine, StockNetwork, stockSubnet } from "./support/stock-machines.ts";
import { stockTree } from "./support/stock-tree.ts";
import { Writers } from "./support/writers.ts";

const server = `${stockSubnet}.254`;
const stableIndex = "dists/stable/InRelease";
const cve = "CVE-2099-0001";
const halfHour = 1_800_000;

let network: StockNetwork;
let github: GithubStandIn;
let publicGithub: PublicGithub;
let workflow: ReleaseWorkflow;
let n1: StockMachine;
let n2: StockMachine;
/** This machine never reaches the repository. */
let n3: StockMachine;
let client: StockMachine;
let web: WebPage;
let firstBuild: string;
let firstPackage: string;
let lightPackages: LightPackages;
let writers: Writers;
let rebuild: string;
let rebuiltRuntime: string;

const poolFile = (build: string): string => `pool/microceph-mesh_${plainName(build)}_amd64.deb`;
const contentOf = (path: string): Buffer =>
  Buffer.from(github.asset(path)?.content ?? expect.unreachable(`${path} is not published`));

beforeAll(async () => {
  await downloadBrowser();
  network = await StockNetwork.create();
  await run("ip", ["-n", network.namespace, "addr", "add", `${server}/24`, "dev", "br0"]);
  github = await GithubStandIn.start();
  publicGithub = await PublicGithub.start(github, network, server);
  workflow = await ReleaseWorkflow.setUp(github, mkdtempSync(join(network.directory, "maintainer-")));
  const image = mkdtempSync(join(network.directory, "image-"));
  addSmallImage(network.directory, "1.0.0", image);
  await workflow.run(tagPush, allPassed, { IMAGE: image });
  firstBuild = /has the build `(.+?)`/.exec(workflow.notes)?.[1] ?? "";
  await workflow.run(promotion(firstBuild), promoted);

  firstPackage = join(network.directory, "first.deb");
  writeFileSync(firstPackage, contentOf(poolFile(firstBuild)));
  const tree = await stockTree("trixie", [firstPackage, ...Writers.packages]);
  const addHost = (): Promise<StockMachine> => network.add(tree, "24G");
  [n1, n2, n3, client, lightPackages] = await Promise.all([
    addHost(),
    addHost(),
    addHost(),
    network.add(tree),
    LightPackages.of(firstPackage, network.directory),
  ]);
  for (const host of [n1, n2]) await publicGithub.connect(host);
}, 2 * halfHour);

afterEach(({ task }) => web?.endTest(task.result?.state === "fail"));

afterAll(async () => {
  await web?.[Symbol.asyncDispose]();
  publicGithub?.close();
  github?.close();
  workflow?.close();
  await network?.remove();
});

/** Gives the text to an interactive shell of root on its standard input, as a terminal does. */
async function paste(
  host: StockMachine,
  text: string,
): Promise<Pick<RunResult, "exitCode"> & { output: string }> {
  const file = join(network.directory, "clipboard");
  writeFileSync(file, `${text.trim()}\n`);
  host.put(file, "/root/clipboard");
  const { exitCode, stdout } = await host.type("setsid --wait bash -i <clipboard 2>&1");
  return { exitCode, output: stdout };
}

async function expectRefusal(host: StockMachine, text: string, reason: RegExp): Promise<void> {
  const { exitCode, output } = await paste(host, text);
  expect(output).toMatch(reason);
  expect(exitCode, output).not.toBe(0);
  expect(await host.ok("ls /opt; find /var/tmp /tmp -type f")).toBe("");
}

async function expectInstallation(host: StockMachine, text: string): Promise<void> {
  const aptSources = "cat /etc/apt/sources.list; ls /etc/apt/sources.list.d /var/lib/apt/lists";
  const before = await host.ok(aptSources);
  const { exitCode, output } = await paste(host, text);
  expect(exitCode, output).toBe(0);
  await expectBuild(host, firstBuild);
  expect(await host.ok(aptSources)).toBe(before);
  expect(await host.ok("find /var/tmp /tmp /root -name '*.deb'")).toBe("");
}

async function expectBuild(host: StockMachine, build: string): Promise<void> {
  expect(await host.ok("dpkg --audit; dpkg-query -W microceph-mesh")).toBe(`microceph-mesh\t${build}\n`);
  await host.until(`microceph --version | grep -Fx 'running build ${build}'`);
}

async function withContent(path: string, content: Buffer, check: () => Promise<void>): Promise<void> {
  const asset = github.asset(path) ?? expect.unreachable(`${path} is not published`);
  const original = asset.content;
  asset.content = content;
  await check().finally(() => Object.assign(asset, { content: original }));
}

/** The index keeps its text, and gets a valid signature of another key. */
function withWrongSignature(check: () => Promise<void>): Promise<void> {
  const file = join(mkdtempSync(join(network.directory, "stranger-")), "key.asc");
  createKeys(file);
  const key = new SigningKey(file);
  const signed = key.sign(/\n\n(.*?)-----BEGIN/s.exec(github.text(stableIndex))?.[1] ?? "");
  key.close();
  return withContent(stableIndex, Buffer.from(signed), check);
}

/** Only a digit of a file time in the archive's header changes, so dpkg would install the package. */
function withWrongHash(build: string, check: () => Promise<void>): Promise<void> {
  const changed = contentOf(poolFile(build));
  changed.writeUInt8(changed.readUInt8(33) ^ 1, 33);
  return withContent(poolFile(build), changed, check);
}

async function checkInPage(): Promise<void> {
  await web.go("Updates and power");
  await web.button("Check now").click();
}

it("refuses a wrong signature and a wrong hash in the lines of the release notes", async () => {
  expect(await n1.ok("ls /etc /usr/bin")).not.toMatch(/^(ca-certificates.conf|curl|wget|gpg)$/m);
  await withWrongSignature(() => expectRefusal(n1, workflow.installLines, /Missing key.*is not signed/s));
  await withWrongHash(firstBuild, () => expectRefusal(n1, workflow.installLines, /Hash Sum mismatch/));
});

it("installs with those lines, and the new cluster adopts the package's repository and key", async () => {
  await expectInstallation(n1, workflow.installLines);
  await n1.ok("microceph cluster bootstrap");
  const keyHash = sha256Of(contentOf("pool/microceph-mesh.gpg"));
  const settings = await n1.ok("microceph update channel");
  for (const text of ["stable", github.downloadUrl, keyHash]) expect(settings).toContain(text);
  const link = await n1.ok("microceph ui");
  web = await WebPage.through(await browserIn(network), link, browserDirectory(network));
  await web.createAdministrator();
});

it("adds a machine from the repository with the page's line, which refuses a wrong hash", async () => {
  await n1.ok("microceph mesh admission approve");
  await web.go("Nodes");
  await web.button("Add a machine").click();
  const line = await web.dialog.locator(".copy code").innerText();
  await web.inspect("add-a-machine");
  await withWrongHash(firstBuild, () => expectRefusal(n2, line, /has the wrong hash/));
  publicGithub.requests.length = 0;
  await expectInstallation(n2, line);
  expect(publicGithub.requests.filter((request) => request.endsWith(".deb"))).toEqual([
    expect.stringContaining(`${n2.address} forge.test/`),
    expect.stringContaining(`${n2.address} assets.storage.test/`),
  ]);
  await n2.until("microceph waitready --timeout 120", 300);
});

it("checks the repository by itself", async () => {
  await web.go("Updates and power");
  await web.sees("The last check found no update.", web.page, 300_000);
});

it("adds a machine without the repository, from a file that root names", async () => {
  const { state } = github;
  github.state = { ...state, assets: [] };
  try {
    n1.put(firstPackage, "/var/tmp/first.deb");
    const line = await n1.ok("microceph cluster add --package /var/tmp/first.deb && rm /var/tmp/first.deb");
    await expectInstallation(n3, line);
  } finally {
    github.state = state;
  }
  await n3.until("microceph waitready --timeout 120", 300);
  await Promise.all([n1, n2, n3].map((host) => host.ok("microceph disk add loop,4G,1")));
  await n1.until(isHealthy, 300);
  writers = await Writers.setUp(n1, client, ["smb"]);
});

it("does not announce a rebuilt release while it is only in edge", async () => {
  rebuild = firstBuild.replace(/\d{12}$/, new Date().toISOString().replace(/\D/g, "").slice(0, 12));
  const { file, runtime } = await lightPackages.next({ fixedCve: cve }, rebuild);
  rebuiltRuntime = runtime;
  const directory = mkdtempSync(join(network.directory, "build-"));
  const arrange = 'cd "$0"; mv "$1" "$2.deb"; echo {} >"$2.cdx.json"; sha256sum "$2".* >SHA256SUMS';
  await run("sh", ["-ec", arrange, directory, file, `microceph-mesh_${rebuild}_amd64`]);
  addSmallImage(network.directory, rebuild, directory);
  await workflow.run(schedule, allPassed, { PREPARED: directory });
  expect(github.text("dists/edge/Packages")).toContain(`Version: ${rebuild}\n`);
  await checkInPage();
  await web.sees("The check found no update.");
  expect(await n1.ok("microceph status --format json")).not.toContain("UPDATE_AVAILABLE");
});

it("announces the release after its promotion, but not with a wrong signature", async () => {
  const [{ body } = expect.unreachable("the maintainer has got no issue")] = github.state.issues;
  expect(body).toContain(`- samba: ${cve}`);
  await workflow.run(promotion(/ -f build=(\S+)/.exec(body)?.[1] ?? ""), promoted);
  await withWrongSignature(async () => {
    await checkInPage();
    await web.sees(/The last check has failed.*not signed with the trusted key/, web.card("Update"));
    await web.inspect("wrong-signature");
    expect(await web.button("Update").count()).toBe(0);
  });
  await checkInPage();
  await web.sees(`Version ${shortBuild(rebuild)} is available.`);
  await web.inspect("offer");
  await web.go("Overview");
  await web.sees("fixes 1 security problem");
  await web.inspect("announcement");
  for (const host of [n1, n2, n3]) await expectBuild(host, firstBuild);
});

it("refuses an update with a wrong hash, and installs the right one from the page while a client writes", {
  timeout: halfHour,
}, async () => {
  // The recommended update includes the operating system, and the hosts cannot reach Debian's archive.
  for (const host of [n1, n2, n3])
    await host.ok(
      ": >/srv/Packages; echo 'deb [trusted=yes] copy:/srv ./' >/etc/apt/sources.list; apt-get update",
    );
  await writers.start();
  await n1.until(isHealthy, 300);
  const openDialog = async (): Promise<void> => {
    await web.go("Updates and power");
    await web.button("Update", web.card("Update")).click();
    await web.sees("The storage stays available", web.dialog);
  };

  await withWrongHash(rebuild, async () => {
    await openDialog();
    expect(await web.trySubmit()).toContain("does not have the expected hash");
    await web.inspect("wrong-hash");
    await web.closeDialog();
  });
  for (const host of [n1, n2, n3]) await expectBuild(host, firstBuild);

  publicGithub.requests.length = 0;
  await openDialog();
  // Each member first copies the package and repacks its own, which can outlast the usual wait for a dialog.
  await web.dialog.locator("[type=submit]").click();
  await web.sees(/The update to .* has finished/, web.page, halfHour);
  await web.inspect("updated");
  const reports = await writers.verify();
  process.stdout.write(`${JSON.stringify(reports)}\n`);
  for (const [protocol, { lost }] of Object.entries(reports)) expect(lost, protocol).toEqual([]);
  for (const host of [n1, n2, n3]) {
    await expectBuild(host, rebuild);
    const runtimes = `for pid in $(pgrep '^(ceph-|smbd$)'); do readlink /proc/$pid/exe; done | grep ^/opt | cut -d / -f 1-4 | sort -u`;
    expect(await host.ok(runtimes), host.name).toBe(`${rebuiltRuntime}\n`);
  }
  // The cluster downloads the package once.
  expect(publicGithub.requests.filter((request) => request.endsWith(poolFile(rebuild)))).toHaveLength(1);
  await n1.until(isHealthy, 300);
  await n1.until("microceph status --format json >status && ! grep UPDATE_AVAILABLE status");
});
