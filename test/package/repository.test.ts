// A stock Debian 13 machine installs from a repository that `npm run release` has made, as the manual describes.
import { spawn } from "node:child_process";
import { readFileSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import { readPackage } from "#scripts/release/package-file.ts";
import { createKeys, SigningKey } from "#scripts/release/signing-key.ts";
import { markAsChecked } from "#test/support/release-repository.ts";
import { type StockMachine, StockNetwork, stockSubnet } from "./support/stock-machines.ts";
import { builtPackage, stockTree } from "./support/stock-tree.ts";

const server = `${stockSubnet}.254`;
const keyring = "/etc/apt/keyrings/microceph-mesh.gpg";
const manual = readFileSync(join(checkout, "docs/install.md"), "utf8");
const [, lines = ""] = /### From an apt repository\n.*?```sh\nurl=[^\n]*\n(.*?)```/s.exec(manual) ?? [];
// apt reads the key as the user _apt, so the lines must also work with a strict umask.
const [subscribe = "", install = ""] = `umask 077; url=http://${server}\n${lines}`.split(
  /^(?=apt-get update)/m,
);
const update = "apt-get update -o Dir::Etc::sourcelist=- -o APT::Get::List-Cleanup=no --error-on=any";

let network: StockNetwork;
let machine: StockMachine;
let repository: string;
let stopServer: () => void;

beforeAll(async () => {
  const tree = await stockTree("trixie", [builtPackage(), "curl"]);
  network = await StockNetwork.create();
  repository = join(network.directory, "repository");
  const key = join(network.directory, "key.asc");
  createKeys(key);
  const { architecture, manifest } = readPackage(builtPackage());
  markAsChecked(network.directory, architecture, manifest.prefix);
  for (const args of [[builtPackage()], ["--promote", "candidate"], ["--promote", "stable"]]) {
    const command = ["run", "--prefix", checkout, "release", "--", "--repository", repository, "--key", key];
    await run("env", [`MICROCEPH_RUNTIME_CACHE=${network.directory}`, "npm", ...command, ...args], {
      deadlineMs: 300_000,
    });
  }
  await run("ip", ["-n", network.namespace, "addr", "add", `${server}/24`, "dev", "br0"]);
  const serve = ["python3", "-m", "http.server", "--bind", server, "--directory", repository, "80"];
  const child = spawn("ip", ["netns", "exec", network.namespace, ...serve], { stdio: "ignore" });
  stopServer = () => child.kill();
  machine = await network.add(tree);
  await machine.ok("apt-get install -y curl");
  await machine.until(`curl -fsI http://${server}/dists/stable/InRelease`);
});

afterAll(async () => {
  stopServer?.();
  await network?.remove();
});

/** Run `check` while the last byte of a file's first `marker` is changed. */
async function withChangedByte(file: string, marker: string, check: () => Promise<void>) {
  const path = join(repository, file);
  const original = readFileSync(path);
  const changed = Buffer.from(original);
  changed.write("X", original.indexOf(marker) + marker.length - 1);
  writeFileSync(path, changed);
  await check().finally(() => writeFileSync(path, original));
}

async function refuses(line: string, reason: RegExp) {
  const { exitCode, stdout, stderr } = await machine.type(line);
  expect(`${stdout}${stderr}`).toMatch(reason);
  expect(exitCode).not.toBe(0);
}

it("refuses the repository with a wrong key", async () => {
  await machine.ok(`set -e\n${subscribe}`);
  const other = join(network.directory, "other.asc");
  createKeys(other);
  const key = new SigningKey(other);
  writeFileSync(`${other}.gpg`, key.keyring);
  key.close();
  machine.put(`${other}.gpg`, keyring);
  await refuses(update, /Missing key|NO_PUBKEY/);
  await machine.ok(`set -e\n${subscribe}`);
});

it("refuses a changed byte in the signed index or in the package", async () => {
  await withChangedByte("dists/stable/InRelease", "Label: MicroCeph", () =>
    refuses(update, /not signed|BADSIG/),
  );
  await machine.ok(update);
  const [{ packages }] = JSON.parse(readFileSync(join(repository, "dists/stable/releases.json"), "utf8"));
  await withChangedByte(packages[0].file, "data.tar", () =>
    refuses("apt-get install -y microceph-mesh", /Hash Sum mismatch/),
  );
  expect((await machine.type("test -e /usr/bin/microceph")).exitCode).toBe(1);
});

it("installs with the manual's commands, and runs the released build", async () => {
  await machine.ok(`echo 'APT::Get::Assume-Yes "true";' >/etc/apt/apt.conf.d/99yes\n${install}`);
  const version = (await run("dpkg-deb", ["--field", builtPackage(), "Version"])).trim();
  await machine.until("microceph mesh status");
  expect(await machine.ok("microceph --version")).toContain(version);
});
