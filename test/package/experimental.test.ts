// The programs of the experimental packages start under qemu-user. It cannot run an OSD, because it lacks io_setup(2).
// The runtime's libraries stand in for the host's. riscv64 is tested only if dist/node/riscv64 has a compiled Node.js.
import { existsSync, mkdirSync, mkdtempSync } from "node:fs";
import { join } from "node:path";
import { afterAll, beforeAll, describe, expect, it } from "vitest";
import { checkout } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import { architectures } from "#scripts/package/architectures.ts";
import { foreignPackage } from "./support/foreign-package.ts";

const slow = { deadlineMs: 14 * 60_000 };
const lib = "/usr/lib/microceph-mesh";

const tested = architectures.filter(
  ({ name, isExperimental, nodeArchive }) =>
    isExperimental && (nodeArchive !== null || existsSync(join(checkout, "dist/node", name))),
);

describe.each(tested)("the $name package", ({ name, loader }) => {
  let dir = "";

  /** Runs a script that sees the package's files, and has a network and processes of its own. */
  function emulated(script: string): Promise<string> {
    const prepare = `mount -t overlay -o lowerdir=${dir}/package/usr:/usr overlay /usr
      mount --bind ${dir}/package/opt /opt
      mount -t tmpfs tmpfs /run
      ip link set lo up
      ip link add lan0 up type veth peer name other0
      ip link set other0 up
      ip address add 10.97.0.1/24 dev lan0
      export PATH=${lib}/runtime/bin:$PATH MICROCEPH_STATE_DIR=/run/state
      cd /run`;
    const isolated = ["unshare", "--mount", "--net", "--pid", "--fork", "--kill-child", "--mount-proc"];
    const foreign = [join(checkout, "scripts/vm/foreign.sh"), name];
    return run("sh", [...foreign, ...isolated, "sh", "-ec", `${prepare}\n${script}`], slow);
  }

  beforeAll(async () => {
    dir = mkdtempSync(join(process.env.MICROCEPH_TRIAL ?? "/var/tmp", `microceph-${name}-`));
    mkdirSync(join(dir, "package"));
    await run("dpkg-deb", ["--extract", foreignPackage(name), join(dir, "package")], slow);
    const install = `runtime=$(readlink "$0${lib}/runtime"); mv "$0/opt/microceph/packaged" "$0$runtime"
        cd "$0$runtime"; libraries=$(echo usr/lib/*-linux-gnu); ln -s "$runtime/$libraries" "$0/$libraries"
        mkdir -p "$0/usr\${1%/*}"; ln -s "$runtime/$libraries/\${1##*/}" "$0/usr$1"`;
    await run("sh", ["-ec", install, join(dir, "package"), loader]);
  });
  afterAll(() => run("rm", ["-rf", "--one-file-system", dir], slow));

  it("says that it is experimental", async () => {
    expect(await run("dpkg-deb", ["--field", foreignPackage(name), "Description"])).toContain(
      "(experimental)",
    );
  });

  it("starts its daemon, which answers mesh status", async () => {
    const status = await emulated(`microcephd >daemon.log 2>&1 &
      until [ -S state/control.socket ] && microceph mesh status --format json; do
        kill -0 $! || { cat daemon.log >&2; exit 1; }
        sleep 2
      done`);
    expect(status).toMatch(/"state": *"fresh"/);
  });

  it("has a Node whose built-in modules load", async () => {
    const code = 'path.matchesGlob("a", "*") && await (await fetch("data:,loaded")).text()';
    const node = `${lib}/node_modules/node-linux-*/bin/node`;
    expect(await emulated(`${node} --input-type=module -e 'console.log(${code})'`)).toBe("loaded\n");
  });

  it.each(["ceph", "ceph-mon", "ceph-mgr", "ceph-osd", "ceph-mds", "radosgw", "rados", "rbd"])(
    "starts %s",
    async (program) => expect(await emulated(`${program} --version`)).toMatch(/^ceph version 20\./),
  );

  it.each([
    ["smbd --version", /^Version 4\./],
    ["ganesha.nfsd -v", /Release/],
    ["restic version", /^restic 0\./],
  ])("runs %s", async (command, output) => expect(await emulated(command)).toMatch(output));

  it("starts etcd, which stores a value", async () => {
    const value = await emulated(`ETCD_UNSUPPORTED_ARCH=${name} etcd >etcd.log 2>&1 &
      until etcdctl put key stored >/dev/null 2>&1; do kill -0 $! || { cat etcd.log >&2; exit 1; }; done
      etcdctl --command-timeout 60s get key --print-value-only`);
    expect(value).toBe("stored\n");
  });
});
