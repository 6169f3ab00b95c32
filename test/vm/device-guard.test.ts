// The guard before each write, on a real device mapper: dm-crypt and LVM, which lab hosts lack. Without Ceph, so it takes
// a few minutes.
import { mkdtempSync, rmSync, truncateSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join, resolve } from "node:path";
import { afterAll, beforeAll, expect, it } from "vitest";
import { VirtualMachine } from "./support/virtual-machine.ts";
import { vmSuite } from "./support/vm-suite.ts";

const root = resolve(import.meta.dirname, "../..");

vmSuite("a stopped OSD in a virtual machine", () => {
  let dir = "";
  let vm: VirtualMachine;

  beforeAll(async () => {
    dir = mkdtempSync(join(tmpdir(), "vm-"));
    const disks = ["a", "b"].map((name) => join(dir, `${name}.img`));
    for (const disk of disks) {
      writeFileSync(disk, "");
      truncateSync(disk, 2 ** 30);
    }
    vm = new VirtualMachine({ name: "v1", dir, disks });
    await vm.boot();
    await vm.ok("/lib/systemd/systemd-udevd --daemon && udevadm trigger && udevadm settle");
  });
  afterAll(async () => {
    await vm?.powerOff();
    rmSync(dir, { recursive: true, force: true });
  });

  it("keeps its disk under every name, and only its own is erased when it is removed", async () => {
    const output = await vm.ok(`cd ${root} && node test/vm/support/guarded-disks.ts`, 800_000);
    const lies = expect.stringContaining("is stored on /dev/vda, which is osd.3 already");
    const is = expect.stringContaining("is osd.3 already");
    expect(JSON.parse(output.trim().split("\n").at(-1) ?? "")).toEqual({
      open: [is, is, lies, lies],
      closed: [is, is],
      luks: { osd: "cccccccc-bbbb-4ccc-8ddd-eeeeeeeeeeee" },
      left: { stranger: true, own: false },
      volume: [expect.stringContaining("is used by the LVM volume shelf-book"), is],
      inactive: [
        expect.stringContaining(
          "may hold osd.3, because the volume /dev/mapper/shelf-book of that OSD is missing",
        ),
      ],
    });
  });

  it("another tool's LUKS mapping is accepted only without a signature, and is remembered while it is closed", async () => {
    await vm.ok("dmsetup remove_all; wipefs -aq /dev/vda /dev/vdb; head -c 9M /dev/urandom >/dev/vdb");
    const output = await vm.ok(`cd ${root} && node test/vm/support/external-mapping.ts`, 800_000);
    expect(JSON.parse(output.trim().split("\n").at(-1) ?? "")).toMatchObject({
      plain: expect.stringContaining("not pristine"),
      fresh: "accepted",
      offered: [],
      swap: expect.stringMatching(/holds .*swap/),
      labelled: expect.stringContaining("holds an OSD"),
      closed: { isOnLuksMapping: true, encrypted: false },
    });
  });
});
