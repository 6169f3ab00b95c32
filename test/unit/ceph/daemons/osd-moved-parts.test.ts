import { mkdir, readFile, readlink, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { readyMarker } from "#ceph/daemons/osd/osd.ts";
import { startMovedOsds } from "#ceph/daemons/osd/osd-control.ts";
import { movedParts, relinkParts } from "#ceph/daemons/osd/osd-moved-parts.ts";
import { partsFile } from "#ceph/daemons/osd/osd-parts.ts";
import { listBlockDevices } from "#ceph/disks/inventory.ts";
import { luksUuidOf } from "#ceph/disks/luks.ts";
import type { UnitStatus } from "#ceph/runner/runner.ts";
import { osdId } from "#ids/ids.ts";
import { BlockDevices, hasLoopDevices } from "#test/support/block-devices.ts";
import { bluestoreLabel, luksHeader } from "#test/support/store-marks.ts";
import { type FakeNode, fakeNode } from "./fake-node.ts";

const one = "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee";
const two = "bbbbbbbb-bbbb-4ccc-8ddd-eeeeeeeeeeee";

describe.skipIf(!hasLoopDevices)("OSDs whose disks have other names since a boot", () => {
  let node: FakeNode;
  let devices: BlockDevices;
  let sda: string;
  let sdb: string;

  const home = (osd: number): string => node.deps.paths.dataDir("osd", osdId(osd));
  const osd = async (id: number, uuid: string, block: string, parts: object = {}): Promise<void> => {
    await mkdir(home(id), { recursive: true });
    await writeFile(join(home(id), "fsid"), `${uuid}\n`);
    await writeFile(join(home(id), readyMarker), "");
    const none = { v: 1, backingFile: null, wal: null, db: null };
    await writeFile(join(home(id), partsFile), JSON.stringify({ ...none, ...parts }));
    await symlink(block, join(home(id), "block"));
  };
  const follow = async (id: number, uuid: string): Promise<void> => {
    const moved = await movedParts(node.deps, osdId(id), uuid, () => listBlockDevices(devices.roots));
    await relinkParts(node.deps, osdId(id), moved);
  };
  const block = (id: number): Promise<string> => readlink(join(home(id), "block"));
  const parts = async (id: number) => JSON.parse(await readFile(join(home(id), partsFile), "utf8"));

  beforeEach(async () => {
    node = await fakeNode();
    devices = new BlockDevices();
    sda = devices.add("sda");
    sdb = devices.add("sdb");
  });
  afterEach(async () => {
    devices.remove();
    await node.remove();
  });

  it("are led to their own, when two swapped names", async () => {
    await osd(1, one, sda);
    await osd(2, two, sdb);
    devices.write(sda, bluestoreLabel(two));
    devices.write(sdb, bluestoreLabel(one));
    for (const run of ["first", "again"]) {
      await follow(1, one);
      await follow(2, two);
      expect([await block(1), await block(2)], run).toEqual([sdb, sda]);
    }
  });

  it("are relinked even if the failing OSD runs again for a moment", async () => {
    await osd(1, one, "/dev/gone");
    devices.write(sdb, bluestoreLabel(one));
    const states = ["waiting"];
    const status = async (): Promise<UnitStatus> => ({ state: states.shift() ?? "running" }) as UnitStatus;
    const deps = { ...node.deps, runner: { ...node.deps.runner, status } };
    await startMovedOsds(deps, () => listBlockDevices(devices.roots));
    expect(await block(1)).toBe(sdb);
  });

  it("stay where they are when their store is there, nowhere, or in two places", async () => {
    await osd(1, one, sda);
    devices.write(sda, bluestoreLabel(one));
    devices.write(sdb, bluestoreLabel(one));
    await follow(1, one);
    expect(await block(1)).toBe(sda);
    await osd(2, two, "/dev/gone");
    await follow(2, two);
    expect(await block(2)).toBe("/dev/gone");
    devices.write(sda, bluestoreLabel(two));
    devices.write(sdb, bluestoreLabel(two));
    await follow(2, two);
    expect(await block(2)).toBe("/dev/gone");
  });

  it("find the partition with their DB, and remember its disk", async () => {
    const partition = devices.add("sdb1", { on: ["sdb"] });
    const db = {
      path: `${sda}1`,
      partition: { carrier: sda, uuid: two },
      backingFile: null,
    };
    await osd(1, one, sda, { db });
    await symlink(db.path, join(home(1), "block.db"));
    devices.write(sda, bluestoreLabel(one));
    devices.write(partition, bluestoreLabel(one, "bluefs db"));
    await follow(1, one);
    expect(await readlink(join(home(1), "block.db"))).toBe(partition);
    expect((await parts(1)).db).toEqual({
      ...db,
      path: partition,
      partition: { carrier: sdb, uuid: two },
    });
  });

  it("find what is encrypted by its header, and stay on its mapping", async () => {
    await osd(1, one, "/dev/mapper/luksosd-1", { encrypted: sda });
    devices.write(sda, luksHeader(two));
    devices.write(sdb, luksHeader(luksUuidOf(one, "osd")));
    await follow(1, one);
    expect(await block(1)).toBe("/dev/mapper/luksosd-1");
    expect(await parts(1)).toMatchObject({ encrypted: sdb });
  });
});
