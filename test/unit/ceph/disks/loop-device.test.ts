import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { attachLoop } from "#ceph/disks/loop-device.ts";
import { BlockDevices, hasLoopDevices } from "#test/support/block-devices.ts";

it.runIf(hasLoopDevices)("returns the stable path of a loop device that is already attached", async () => {
  const devices = new BlockDevices();
  onTestFinished(() => devices.remove());
  const file = "/srv/disk.img";
  const kernelPath = devices.add("loop7");
  const attributes = join(devices.roots.sys, "loop7/loop");
  mkdirSync(attributes);
  writeFileSync(join(attributes, "backing_file"), `${file}\n`);
  const deps = { roots: devices.roots, run: vi.fn() };

  expect(await attachLoop({ path: join(devices.roots.dev, "loop3"), file }, deps)).toBe(kernelPath);
  const link = devices.link(kernelPath, "test-disk");
  expect(await attachLoop({ path: link, file }, deps)).toBe(link);
  expect(deps.run).not.toHaveBeenCalled();
});
