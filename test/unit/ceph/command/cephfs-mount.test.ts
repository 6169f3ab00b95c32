// The mount script, with a bind mount of a local directory in the place of Ceph. test/vm/kernel-mount.test.ts
// runs it on a real kernel client.
import { execFileSync, spawnSync } from "node:child_process";
import { existsSync, mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";

const script = join(import.meta.dirname, "../../../../src/ceph/command/cephfs-mount.sh");
const canMount = existsSync("/dev/fuse") && spawnSync("unshare", ["--mount", "true"]).status === 0;

describe.skipIf(!canMount).each([
  ["ceph-fuse", {}],
  ["the kernel", { MICROCEPH_KERNEL_MOUNT: "ro" }],
])("a private mount of a directory through %s", (_client, client) => {
  let base: string;

  function list(directory: string, env = {}): { status: number | null; stdout: string; stderr: string } {
    const args = [script, join(base, "mount"), "conf", "user", "fs", "/share", directory, "ls"];
    return spawnSync("unshare", ["--mount", "--propagation", "private", "sh", ...args], {
      encoding: "utf8",
      env: { PATH: `${base}/bin:${process.env.PATH}`, MICROCEPH_MOUNT_KEY: "key", ...client, ...env },
    });
  }

  beforeAll(() => {
    base = mkdtempSync(join(tmpdir(), "cephfs-mount-"));
    const layout = `mkdir -p bin mount outside/live 'ceph/.snap/a b/live'; touch outside/live/other 'ceph/.snap/a b/live/own'
      ln -s "$PWD/outside/live" ceph/last; ln -s "$PWD/outside" ceph/first; ln -s '.snap/a b/live' ceph/inside`;
    execFileSync("sh", ["-ec", layout], { cwd: base });
    const fuse = `#!/bin/sh
      mount -n --bind ${base}/ceph ${base}/mount/root
      echo "$LOG_LINE" >&2
      while mountpoint -q ${base}/mount/root; do sleep 0.05; done`;
    writeFileSync(join(base, "bin/ceph-fuse"), fuse, { mode: 0o755 });
    // `sync --file-system` would flush the disk of the whole machine. The snap may not run `timeout`.
    const programs = { "mount.ceph": `mount -n --bind ${base}/ceph "$2"`, sync: "true", timeout: "exit 126" };
    for (const [name, line] of Object.entries(programs)) {
      writeFileSync(join(base, "bin", name), `#!/bin/sh\n${line}`, { mode: 0o755 });
    }
  });
  afterAll(() => rmSync(base, { recursive: true, force: true }));

  it("runs the program in the directory", () => {
    expect(list(".snap/a b/live/.")).toMatchObject({ status: 0, stdout: "own\n" });
    expect(list("missing").stderr).toContain("does not exist");
  });

  it.skipIf("MICROCEPH_KERNEL_MOUNT" in client).each([
    [0, 0],
    [1, 125],
  ])("turns the exit code %i of the snapshot's reader into %i", (code, status) => {
    const reader = join(base, "reader.sh");
    writeFileSync(reader, `ceph-fuse; exit ${code}`);
    expect(list(".snap/a b/live", { MICROCEPH_SNAPSHOT_READER: reader })).toMatchObject({ status });
  });

  it.skipIf("MICROCEPH_KERNEL_MOUNT" in client)("fails if ceph-fuse has logged an eviction", () => {
    const result = list(".", { LOG_LINE: "-1 client.4305 I was blocklisted at osd epoch 31" });
    expect(result).toMatchObject({ status: 125, stderr: expect.stringContaining("Ceph did not confirm") });
  });

  it.each(["last", "first/live", "inside"])("refuses the symbolic link in %s", (directory) => {
    const stderr = expect.stringContaining("is a symbolic link");
    expect(list(directory)).toMatchObject({ status: 125, stdout: "", stderr });
  });
});
