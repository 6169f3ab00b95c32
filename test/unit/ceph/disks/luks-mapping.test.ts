// The verdict on a device full of noise, with the real blkid. test/vm/external-luks.test.ts uses a real mapping.
import { execFileSync } from "node:child_process";
import { mkdtemp, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { systemDeps } from "#ceph/disks/disks.ts";
import type { BlockDevice } from "#ceph/disks/inventory.ts";
import { judge } from "#ceph/disks/judgement.ts";

const bytes = 4 * 1024 ** 2;
let directory: string;
let path: string;

beforeEach(async () => {
  directory = await mkdtemp(join(tmpdir(), "mapping-"));
  path = join(directory, "dm-0");
  await writeFile(path, Buffer.alloc(bytes, "noise"), { mode: 0o600 });
});
afterEach(() => rm(directory, { recursive: true }));

async function reasons(traits: Pick<BlockDevice, "isLuksMapping">): Promise<readonly string[]> {
  const device: BlockDevice = {
    ...{ name: "dm-0", device: "253:0", path, stablePath: path, byId: null, byPath: null, bytes },
    ...{ vendor: "", model: "", type: "volume", rotational: false, readOnly: false },
    ...{ partitions: [], partOf: null, madeOf: [], backingFile: null, usedBy: [], ...traits },
  };
  const options = { readTimeoutMs: 30_000, leastBytes: 0 };
  return (await judge(device, { devices: [device], owners: [] }, systemDeps, options)).reasons;
}

it("noise counts as content, except on a LUKS mapping", async () => {
  expect(await reasons({})).toEqual(["holds data at byte 0"]);
  expect(await reasons({ isLuksMapping: true })).toEqual([]);
});

it("a LUKS mapping with a signature is refused", async () => {
  execFileSync("/sbin/mkswap", [path], { stdio: "ignore" });
  expect(await reasons({ isLuksMapping: true })).toEqual([expect.stringMatching(/^holds .*swap/)]);
});
