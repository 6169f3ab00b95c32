import { spawnSync } from "node:child_process";
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";

const dispatcher = join(import.meta.dirname, "../../../packaging/deb/ceph-tool");
let state: string;

function write(path: string, text: string): void {
  mkdirSync(dirname(join(state, path)), { recursive: true });
  writeFileSync(join(state, path), `${text}\n`, { mode: 0o755 });
}
const program = (path: string, body: string): void => write(path, `#!/bin/sh\n${body}`);

/** Runs a command line through the dispatcher. Its output is the arguments that Ceph's tool received. */
function dispatch(line: string) {
  const [tool = "", ...args] = line.replaceAll("CONF", join(state, "conf")).split(" ");
  const env = {
    PATH: `${state}/bin:/usr/bin:/bin`,
    MICROCEPH_STATE_DIR: state,
    CEPH_CONF: `${state}/conf/ceph.conf`,
  };
  return spawnSync(join(state, "bin", tool), args, { env, encoding: "utf8" });
}

beforeEach(() => {
  state = mkdtempSync(join(tmpdir(), "ceph-tool-"));
  write("conf/ceph.conf", "[global]");
  write("conf/ceph.client.admin.keyring", "[client.admin]\n\tkey = AgAA");
  program("bin/uname", "echo 6.12.48+deb13-amd64");
  program("bin/microceph", 'echo "kernel-$3-n1"');
  for (const tool of ["rbd", "mount.ceph"]) {
    program(`runtime/bin/${tool}`, 'printf %s "$*"');
    symlinkSync(dispatcher, join(state, "bin", tool));
  }
});
afterEach(() => rmSync(state, { recursive: true }));

it.each([
  ["rbd map images/a", "--id kernel-rbd-n1 map images/a"],
  ["rbd device map -o ro images/a", "--id kernel-rbd-n1 device map -o ro images/a"],
  [
    "rbd --id admin --cluster ceph --pool images map a",
    "--id kernel-rbd-n1 --cluster ceph --pool images map a",
  ],
  ["rbd map a --name=client.admin --keyring CONF/ceph.client.admin.keyring", "--id kernel-rbd-n1 map a"],
  ["mount.ceph admin@.files=/ /mnt -o rw", "kernel-cephfs-n1@.files=/ /mnt -o name=kernel-cephfs-n1,rw"],
  ["mount.ceph :/ /mnt -n -o rw,name=admin,fs=files", ":/ /mnt -n -o name=kernel-cephfs-n1,rw,fs=files"],
  ["mount.ceph :/a@b /mnt", ":/a@b /mnt -o name=kernel-cephfs-n1"],
])("uses the kernel's key for: %s", (line, received) => {
  expect(dispatch(line).stdout).toBe(received);
});

it.each([
  "rbd create map --size 1G",
  "rbd --pool map ls",
  "rbd map --help",
  "rbd map a --id bob",
  "rbd map a -nclient.bob",
  "rbd map a --keyring /elsewhere",
  "rbd map a --cluster other",
  "rbd map a -c /elsewhere.conf",
  "rbd device map -t nbd a",
  "mount.ceph bob@.files=/ /mnt -o rw",
  "mount.ceph :/ /mnt -o name=bob",
  "mount.ceph :/ /mnt -o name=admin,secretfile=/elsewhere",
])("changes nothing and creates no key for: %s", (line) => {
  program("bin/microceph", "echo asked >&2");
  expect(dispatch(line)).toMatchObject({ stdout: line.replace(/^\S+ /, ""), stderr: "" });
});

it("leaves client.admin to Linux 7.0", () => {
  program("bin/uname", "echo 7.0.1");
  expect(dispatch("rbd map a").stdout).toBe("map a");
});

it("uses the stored key while microcephd is stopped, and otherwise names the command that creates one", () => {
  program("bin/microceph", "exit 1");
  expect(dispatch("rbd map a")).toMatchObject({
    status: 1,
    stdout: "",
    stderr: expect.stringContaining("microceph client kernel-key rbd"),
  });
  write("conf/ceph.client.kernel-rbd-n1.keyring", "");
  expect(dispatch("rbd map a").stdout).toBe("--id kernel-rbd-n1 map a");
});
