import { existsSync, readFileSync } from "node:fs";
import { link, mkdir, open, rename, rm, symlink, truncate, writeFile } from "node:fs/promises";
import { dirname, join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { backingFile, readyMarker } from "#ceph/daemons/osd/osd.ts";
import { cleanOsd, purgedHere } from "#ceph/daemons/osd/osd-clean.ts";
import type { EraseTools } from "#ceph/daemons/osd/osd-erase.ts";
import { learnHeaders } from "#ceph/daemons/osd/osd-headers.ts";
import { diskOwners } from "#ceph/daemons/osd/osd-make.ts";
import { partsFile } from "#ceph/daemons/osd/osd-parts.ts";
import { DeviceGuard } from "#ceph/disks/device-guard.ts";
import { systemRoots } from "#ceph/disks/inventory.ts";
import { Zeroings } from "#ceph/disks/zeroing/zeroings.ts";
import { osdId } from "#ids/ids.ts";
import { runProgram } from "#process/run-program.ts";
import { BlockDevices, hasLoopDevices } from "#test/support/block-devices.ts";
import { bluestoreLabel, luksHeader } from "#test/support/store-marks.ts";
import { type FakeNode, fakeNode, nothing } from "./fake-node.ts";

const uuid = "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee";
const other = "bbbbbbbb-bbbb-4ccc-8ddd-eeeeeeeeeeee";
let node: FakeNode;
let home: string;
let tools: EraseTools;

beforeEach(async () => {
  node = await fakeNode();
  home = node.deps.paths.dataDir("osd", osdId(3));
  await mkdir(home, { recursive: true });
  tools = { zeroings: new Zeroings(dirname(home)), roots: systemRoots, signal: new AbortController().signal };
  await writeFile(join(home, "fsid"), `${uuid}\n`);
  await writeFile(join(home, readyMarker), "");
  await writeFile(join(home, backingFile), "data");
  await symlink(backingFile, join(home, "block"));
});
afterEach(() => node.remove());

describe("what a purged OSD leaves behind", () => {
  it("is named when the journal says purged and Ceph's map lacks it", async () => {
    const found = await purgedHere(node.deps, new Set([uuid]), async () => [{ uuid: other }]);
    expect(found.map(({ osd }) => osd)).toEqual([3]);
  });

  it.each([
    ["it is in Ceph's map still", [uuid], [{ uuid }]],
    ["another one was purged", [other], []],
  ])("is left alone when %s", async (_why, purged, inMap) => {
    expect(await purgedHere(node.deps, new Set(purged), async () => inMap)).toEqual([]);
  });

  it("is left alone while Ceph does not answer", async () => {
    const silent = async (): Promise<never> => {
      throw new Error("no quorum");
    };
    await expect(purgedHere(node.deps, new Set([uuid]), silent)).rejects.toThrow("no quorum");
  });

  it.each([symlink, link])(
    "does not overwrite a file to which its loop file is linked (%#)",
    async (makeLink) => {
      const precious = join(dirname(home), "precious");
      await rename(join(home, backingFile), precious);
      await makeLink(precious, join(home, backingFile));
      const [local] = await purgedHere(node.deps, new Set([uuid]), async () => []);
      if (local === undefined) throw new Error("not found");
      await cleanOsd({ ...node.deps, run: runProgram }, local, tools);
      expect(readFileSync(precious, "utf8")).toBe("data");
      expect(tools.zeroings.all).toMatchObject([{ state: "stopped" }]);
    },
  );

  it("goes, process and file, and going again is no error", async () => {
    const [local] = await purgedHere(node.deps, new Set([uuid]), async () => []);
    if (local === undefined) throw new Error("not found");
    await using file = await open(join(home, backingFile));
    await truncate(join(home, backingFile), 2 ** 26);
    const { blocks } = await file.stat();
    const deps = { ...node.deps, run: runProgram };
    await cleanOsd(deps, local, tools);
    expect(existsSync(home)).toBe(false);
    expect((await file.readFile()).equals(Buffer.alloc(2 ** 26)), "the deleted file is zero").toBe(true);
    expect((await file.stat()).blocks).toBe(blocks);
    await cleanOsd(deps, local, tools);
    expect(tools.zeroings.all).toMatchObject([{ state: "zeroed" }]);
  });
});

// Encrypted by an earlier version: its header has a UUID by chance.
describe.skipIf(!hasLoopDevices)("a removed OSD whose disk was encrypted", () => {
  const header = "cccccccc-bbbb-4ccc-8ddd-eeeeeeeeeeee";
  let devices: BlockDevices;
  let disk: string;
  let deps: DaemonDeps;
  /** What the kernel says of the mapping `luksosd-3`. */
  let mapping: string;

  const content = (): Buffer => readFileSync(disk);
  const clean = async (): Promise<void> => {
    const [local] = await purgedHere(deps, new Set([uuid]), async () => []);
    if (local === undefined) throw new Error("not found");
    await cleanOsd(deps, local, tools);
    expect(existsSync(home)).toBe(false);
  };

  beforeEach(async () => {
    devices = new BlockDevices();
    disk = devices.add("sda");
    mapping = "";
    const guard = new DeviceGuard({
      ...{ roots: devices.roots, run: runProgram },
      owners: () => diskOwners(deps),
      registered: async () => [],
    });
    const run: typeof runProgram = async (program) =>
      program === "dmsetup" ? { ...nothing, stdout: mapping } : nothing;
    deps = { ...node.deps, guard, run };
    // Where the mapping would be, what can be read in it.
    await rm(join(home, "block"));
    await writeFile(join(home, "open"), bluestoreLabel(uuid));
    await symlink(join(home, "open"), join(home, "block"));
    const parts = { v: 1, backingFile: null, wal: null, db: null, encrypted: disk };
    await writeFile(join(home, partsFile), JSON.stringify(parts));
    devices.write(disk, luksHeader(header));
  });
  afterEach(() => devices.remove());

  it("leaves alone what has the name of its disk now: no header was ever seen to be its", async () => {
    const before = content();
    await clean();
    expect(content().equals(before)).toBe(true);
  });

  it("is erased once its header was learned, and only where that header is", async () => {
    mapping = `CRYPT-LUKS2-${header.replaceAll("-", "")}-luksosd-3\n`;
    await learnHeaders(deps, osdId(3), uuid);
    mapping = "";
    // After a boot somebody else's disk has the name.
    devices.write(disk, luksHeader(other));
    const before = content();
    const kept = readFileSync(join(home, partsFile));
    await clean();
    expect(content().equals(before)).toBe(true);

    await mkdir(home, { recursive: true });
    await writeFile(join(home, "fsid"), `${uuid}\n`);
    await writeFile(join(home, readyMarker), "");
    await writeFile(join(home, partsFile), kept);
    await symlink("/dev/mapper/luksosd-3", join(home, "block"));
    devices.write(disk, luksHeader(header));
    await clean();
    expect(content().every((byte) => byte === 0)).toBe(true);
  });

  it("learns nothing from a mapping with another OSD in it", async () => {
    mapping = `CRYPT-LUKS2-${header.replaceAll("-", "")}-luksosd-3\n`;
    await writeFile(join(home, "open"), bluestoreLabel(other));
    const before = content();
    await clean();
    expect(content().equals(before)).toBe(true);
  });
});
