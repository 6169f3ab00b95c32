// The scripts run in a directory of their own, with programs that only record their arguments.
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { monitorAddresses } from "#ceph/config/monitor-address.ts";
import type { KeyedClient } from "#features/access/connect/setup/client.ts";
import { setupScript } from "#features/access/connect/setup/scripts.ts";

const client: KeyedClient = {
  ...{ name: "a", kind: "proxmox", fsid: "1a2b3c4d-0000-4000-8000-000000000000", key: "AQ==" },
  ...{ addresses: ["192.0.2.1"], endpoints: [monitorAddresses("192.0.2.1")], encryption: "prefer" },
  ...{ fs: "files", folder: "a", mount: null, pool: "disks", image: null },
  storageIds: { pool: 2, fs: 1 },
};
const rbdConf = "pve/priv/ceph/a-1a2b3c4d-rbd.conf";
let root: string;

const read = (file: string): string => readFileSync(join(root, file), "utf8");

function paste(fields: Partial<KeyedClient>, kernel = "6.12.0"): string {
  const script = setupScript({ ...client, ...fields })
    .slice(1, -1)
    .join("\n");
  const programs = `id() { echo 0; }; uname() { echo ${kernel}; }; timeout() { :; }; rbd() { :; }; lxc() { false; }
incus() { :; }; pvesm() { echo "$*"; }`;
  const input = `${programs}\n${script.replaceAll("/etc/", `${root}/`)}`;
  return execFileSync("sh", { input, encoding: "utf8" });
}

beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "kernel-options-"));
  mkdirSync(join(root, "pve/priv/ceph"), { recursive: true });
});
afterEach(() => rmSync(root, { recursive: true }));

it("gives a new Proxmox the option for mounts and for maps, once", () => {
  expect(paste({})).toMatch(/^add cephfs \S+ --monhost 192.0.2.1:3300 .*--options ms_mode=prefer-secure /m);
  paste({});
  expect(read(rbdConf)).toBe("\n[client]\nrbd_default_map_options = ms_mode=prefer-secure\n");
});

it.each([
  ["prefer", "options noatime", 3300, " --options noatime,ms_mode=prefer-secure"],
  ["strict", "options ms_mode=prefer-secure,noatime", 3300, " --options noatime,ms_mode=secure"],
  ["off", "options ms_mode=secure", 6789, " --delete options"],
  ["prefer", "fuse 1", 3300, ""],
] as const)("updates Proxmox's CephFS in the mode %s, if it has %j", (encryption, line, port, options) => {
  const other = "\ncephfs: other\n\toptions ro\n";
  writeFileSync(join(root, "pve/storage.cfg"), `cephfs: a-1a2b3c4d-cephfs\n\t${line}\n${other}`);
  expect(paste({ encryption })).toMatch(
    new RegExp(`^set \\S+-cephfs --monhost 192.0.2.1:${port} --keyring \\S+${options}$`, "m"),
  );
});

it("keeps the map options of Proxmox's user", () => {
  writeFileSync(join(root, rbdConf), "[global]\n\trbd default map options = rxbounce\n");
  paste({});
  expect(read(rbdConf)).toBe("[global]\n\trbd default map options = ms_mode=prefer-secure,rxbounce\n");
});

it.each([
  ["5.4.0-216-generic", false],
  ["5.10.0", false],
  ["5.11.0", true],
  ["10.1.0", true],
])("gives Incus on Linux %s the option for maps: %s", (kernel, encrypts) => {
  const output = paste({ kind: "incus", fs: null, folder: null }, kernel);
  const hasOption = read("ceph/a-1a2b3c4d.conf").includes(
    "\nrbd_default_map_options = ms_mode=prefer-secure\n",
  );
  expect([hasOption, output.includes("cannot encrypt")]).toEqual([encrypts, !encrypts]);
});
