// The npm package of the last commit on two stock Debian 13 machines: one installs the packed file, and the other a Git
// URL. Node.js 26 is outside the default PATH, which has Debian's Node.js 20. Needs npm's registry and Debian's archive.
import { mkdirSync, mkdtempSync, readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { capture, run } from "#scripts/lab/run.ts";
import { trialDirectory } from "./support/abandoned-networks.ts";
import { type StockMachine, StockNetwork } from "./support/stock-machines.ts";
import { stockTree } from "./support/stock-tree.ts";

const slow = { deadlineMs: 30 * 60_000 };
const prefix = "/root/.nvm/versions/node/v26";
const withNode = `PATH=${prefix}/bin:$PATH`;
const installed = `${prefix}/lib/node_modules/microceph-mesh`;
const manual = readFileSync(join(checkout, "docs/install.md"), "utf8").split("\n## npm\n")[1] ?? "";
const shown = (pattern: RegExp): string => pattern.exec(manual)?.[0] ?? expect.fail(`no ${pattern}`);

const packages = `${shown(/(?<=^apt-get install ).*/m)} nodejs libatomic1 sudo`;

const work = mkdtempSync(join(trialDirectory, "microceph-npm-"));
const url = `git+file://${checkout}`;
let network: StockNetwork | undefined;
let packed: StockMachine;
let cloned: StockMachine;

afterAll(async () => {
  await network?.remove();
  await run("rm", ["-rf", work], slow);
});

it.concurrent("packs a fresh clone", { timeout: slow.deadlineMs }, async () => {
  await run("git", ["clone", "--quiet", checkout, join(work, "clone")], slow);
  await run("sh", ["-c", 'cd "$0/clone" && npm pack && mv ./*.tgz ../microceph-mesh-0.tgz', work], slow);
});

// The stock machines cannot reach a registry, so npm runs on this machine.
async function installFromGit(command: string): Promise<void> {
  const directory = mkdtempSync(join(work, "scripts-"));
  const [preload, log] = [join(directory, "preload.cjs"), join(directory, "log")];
  writeFileSync(preload, `require("fs").appendFileSync("${log}", process.argv[1] + "\\n");`);
  const environment = `export NODE_OPTIONS=--require=${preload} npm_config_loglevel=warn`;
  const result = await capture("sh", ["-c", `${environment}; ${command}`], slow);
  expect(result).toMatchObject({ exitCode: 0, stderr: "" });
  expect(readFileSync(log, "utf8").match(/scripts\/build\.ts$/gm)).toHaveLength(1);
}

it.concurrent("installs a Git URL globally, with one build and no warning", {
  timeout: slow.deadlineMs,
}, async () => {
  const command = shown(/npm install [^`]*git\+URL/).replaceAll("git+URL", url);
  await installFromGit(`${command} --prefix ${work}/prefix`);
});

it.concurrent("installs a Git URL into a project in the same way", { timeout: slow.deadlineMs }, async () => {
  const project = join(work, "project");
  mkdirSync(project);
  writeFileSync(join(project, "package.json"), JSON.stringify({ allowScripts: { [url]: true } }));
  await installFromGit(`cd ${project} && npm install --allow-git=all ${url}`);
  expect(await run(join(project, "node_modules/.bin/microcephd"), ["--help"], slow)).toContain("--state-dir");
});

async function addMachine(to: StockNetwork, tree: string): Promise<StockMachine> {
  const machine = await to.add(tree);
  const addNode = join(import.meta.dirname, "support/add-node.sh");
  await run("sh", [addNode, join(to.directory, machine.name, prefix)], slow);
  await machine.ok(`apt-get install -y --no-install-recommends ${packages}`, slow.deadlineMs);
  await machine.ok("systemctl disable --now etcd && ln -s /var/lib/microceph/conf/ceph.conf /etc/ceph/");
  return machine;
}

it("forms a cluster under systemd, and stores data", { timeout: slow.deadlineMs }, async () => {
  const tree = await stockTree("trixie", packages.split(" "));
  network = await StockNetwork.create();
  [packed, cloned] = await Promise.all([addMachine(network, tree), addMachine(network, tree)]);
  await run("cp", ["-a", `${work}/prefix/.`, join(network.directory, cloned.name, prefix)], slow);
  packed.put(join(work, "microceph-mesh-0.tgz"), "/root/microceph-mesh-0.tgz");
  await packed.ok(`${withNode}; ${shown(/^npm install .*/m)}`);
  for (const machine of [packed, cloned]) {
    await machine.ok(`${withNode}; ${shown(/^systemctl enable .*/m)}`);
    await machine.ok(`ln -s ${prefix}/bin/microceph /usr/local/bin/`);
    await machine.until("sudo microceph mesh status");
    const executable = "readlink /proc/$(systemctl show --property MainPID --value microcephd)/exe";
    expect(await machine.ok(executable)).toBe(`${prefix}/bin/node\n`);
    if (machine === packed) await machine.ok("microceph cluster bootstrap");
  }
  await cloned.until("microceph waitready --timeout 10 && timeout 20 ceph status", 600);
  await packed.ok("microceph disk add loop,1G,1");
  await cloned.ok("microceph disk add loop,1G,1");
  await packed.ok("microceph pool create data && echo kept >object && rados -p data put object object");
  expect(await cloned.ok("rados -p data get object -")).toBe("kept\n");
});

it("refuses Debian's Node.js in one sentence, and resumes with Node.js 26", async () => {
  await packed.ok(`mv ${prefix}/bin/node /root/ && systemctl restart microcephd`);
  const sentence =
    /^Error: MicroCeph Mesh needs Node\.js 26\.10 .*\/usr\/bin\/node is v20\.\S+ \[MISSING_PROGRAM\]\n$/;
  for (const program of ["microceph", "microcephd"]) {
    const refusal = { exitCode: 3, stdout: "", stderr: expect.stringMatching(sentence) };
    expect(await packed.type(`${installed}/bin/${program} --help`)).toMatchObject(refusal);
  }
  await packed.until("journalctl --unit microcephd | grep 'needs Node.js 26'");
  expect(await cloned.ok("rados -p data get object -")).toBe("kept\n");
  await packed.ok(`mv /root/node ${prefix}/bin/`);
  await packed.until("microceph waitready --timeout 10");
});

it("moves to the prefix of another Node.js by the manual's steps, while Ceph keeps running", async () => {
  const next = `${prefix}.next`;
  const daemons = "pgrep -x 'ceph-(mon|osd)'";
  const before = await packed.ok(daemons);
  await packed.ok(`${withNode}; ${shown(/systemctl disable --now microcephd/)}`);
  await packed.ok(`${withNode}; ${shown(/npm uninstall --global microceph-mesh/)} && mv ${prefix} ${next}`);
  expect(await cloned.ok("rados -p data get object -")).toBe("kept\n");
  await packed.ok(
    `PATH=${next}/bin:$PATH; ${shown(/^npm install .*/m)} && ${shown(/^systemctl enable .*/m)}`,
  );
  await packed.until(`${next}/bin/microceph waitready --timeout 10`);
  expect(await packed.ok(daemons)).toBe(before);
  await packed.ok(`${next}/bin/microceph disk restart 1`, slow.deadlineMs);
  expect(await cloned.ok("rados -p data get object -")).toBe("kept\n");
});
