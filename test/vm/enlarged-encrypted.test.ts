// An encrypted store on real dm-crypt grows while its mapping is open. There is no cluster, which would take long here.
import { execFileSync } from "node:child_process";
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { build } from "esbuild";
import { expect, it, onTestFinished } from "vitest";
import { expansionCommand } from "#ceph/daemons/osd/osd-expansion.ts";
import { luksUuidOf } from "#ceph/disks/luks.ts";
import { quoteForShell } from "#ceph/runner/unit-directory.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { VirtualMachine } from "./support/virtual-machine.ts";
import { vmSuite } from "./support/vm-suite.ts";

const uuid = "cccccccc-bbbb-4ccc-8ddd-eeeeeeeeeeee";
const key = "k".repeat(128);
const home = "/tmp/data/osd/ceph-1";
const activation = `
import { cephPaths } from "./src/ceph/config/ceph-paths.ts";
import { activateDevices } from "./src/ceph/daemons/osd/osd-devices.ts";
import { runProgram as run } from "./src/process/run-program.ts";
const keys = () => ({ secret: async () => "${key}" });
await activateDevices({ paths: cephPaths("/tmp"), runner: { status() {} }, log: console, run, keys }, 1, "${uuid}");
`;

vmSuite("an enlarged encrypted disk", () => {
  it("gets a larger mapping and a larger store before its OSD starts", async () => {
    const tree = execFileSync("sh", [join(checkout, "scripts/lab/tree.sh")], { encoding: "utf8" }).trim();
    const outfile = join(checkout, "node_modules/.cache/activate-devices.mjs");
    const banner = {
      js: 'const require = process.getBuiltinModule("module").createRequire(import.meta.url);',
    };
    await build({
      stdin: { contents: activation, resolveDir: checkout },
      bundle: true,
      platform: "node",
      format: "esm",
      banner,
      outfile,
    });
    const dir = mkdtempSync(join(tmpdir(), "vm-"));
    const image = join(dir, "disk.img");
    writeFileSync(image, "");
    truncateSync(image, 13 * 2 ** 30);
    const vm = new VirtualMachine({ name: "v1", dir, disks: [image] });
    onTestFinished(async () => {
      await vm.powerOff();
      rmSync(dir, { recursive: true, force: true });
    });
    await vm.boot();
    const inTree = `CEPH_CONF=/dev/null chroot ${tree}`;
    const parts = { v: 1, backingFile: null, wal: null, db: null, encrypted: "/dev/vda1" };
    await vm.ok(`set -e
      for path in dev proc sys tmp; do mount --rbind /$path ${tree}/$path; done
      addpart /dev/vda 1 2048 ${2 * 2 ** 21}
      printf ${key} | cryptsetup luksFormat -q --uuid ${luksUuidOf(uuid, "osd")} --pbkdf pbkdf2 --pbkdf-force-iterations 1000 -d - /dev/vda1
      printf ${key} | cryptsetup open -d - /dev/vda1 luksosd-1
      mkdir -p ${home}; ln -s /dev/mapper/luksosd-1 ${home}/block; echo '${JSON.stringify(parts)}' >${home}/parts.json
      ${inTree} ceph-osd --mkfs -f -i 1 --no-mon-config --osd-data ${home} --osd-uuid ${uuid} --fsid ${uuid} --bluestore-fsck-on-mkfs=false
      resizepart /dev/vda 1 ${12 * 2 ** 21}`);

    expect(await vm.ok(`node ${outfile}`)).toBe("");
    const output = await vm.ok(
      `${inTree} ${(await expansionCommand(home)).map(quoteForShell).join(" ")} true`,
    );

    expect(Number(await vm.ok(`cat ${home}/bfm_size`)), output).toBe(12 * 2 ** 30 - 16 * 2 ** 20);
    await vm.ok(`${inTree} ceph-bluestore-tool fsck --deep 1 --path ${home}`);
  });
});
