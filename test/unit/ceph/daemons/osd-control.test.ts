import { mkdir, symlink, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it } from "vitest";
import { ownersOf } from "#ceph/daemons/disk-owners.ts";
import { listLocalOsds, osdWithUuid, startOsd } from "#ceph/daemons/osd/osd.ts";
import { controlOsd, movedOsds, reportOsds } from "#ceph/daemons/osd/osd-control.ts";
import { osdId } from "#ids/ids.ts";
import { failFile } from "#test/support/failing-files.ts";
import { type FakeNode, fakeNode } from "./fake-node.ts";

let node: FakeNode;

beforeEach(async () => {
  node = await fakeNode();
});
afterEach(() => node.remove());

async function osd(id: number, device: string): Promise<void> {
  const home = node.deps.paths.dataDir("osd", osdId(id));
  await mkdir(home, { recursive: true });
  await writeFile(join(home, "ready"), "");
  await writeFile(join(home, "fsid"), "u\n");
  await symlink(device, join(home, "block"));
}

describe("an OSD of this node", () => {
  it("that is stopped stays so until it is started", async () => {
    await osd(3, "/dev/null");
    await controlOsd(node.deps, osdId(3), "stop");
    expect(await reportOsds(node.deps)).toMatchObject([
      { osd: 3, stopped: true, state: "stopped", reason: "stopped by an operator" },
    ]);
    // It does not come up here, but it is wanted again and its supervisor has it.
    await expect(controlOsd(node.deps, osdId(3), "start", { upDeadlineMs: 1 })).rejects.toMatchObject({
      code: "CEPH_DAEMON_DOWN",
    });
    expect(node.units.has("osd.3")).toBe(true);
    expect(await reportOsds(node.deps)).toMatchObject([{ stopped: false, state: "running", reason: null }]);
  });

  it("whose device is gone says so, and its neighbour does not care", async () => {
    await osd(1, "/dev/null");
    await osd(2, "/dev/no-such-disk");
    await mkdir(join(node.deps.paths.supervisors, "osd.2"), { recursive: true });
    await writeFile(
      join(node.deps.paths.supervisors, "osd.2/log"),
      "2026-11-22T10:00:00.000+0000 7f1 -1  ** ERROR: unable to open OSD superblock: (2) No such file\n",
    );
    await node.deps.runner.ensure("osd.1", { argv: ["true"] });
    const reports = await reportOsds(node.deps);
    expect(reports[0]).toMatchObject({ osd: 1, state: "running", reason: null });
    expect(reports[1]).toMatchObject({
      reason: "/dev/no-such-disk is missing",
      logLines: ["‹ERROR: unable to open OSD superblock: (2) No such file›"],
    });
  });

  it("that is not here is not found", async () => {
    await expect(controlOsd(node.deps, osdId(9), "restart")).rejects.toMatchObject({ code: "NOT_FOUND" });
  });
});

it.each([
  ["fsid", "cannot be read"],
  ["parts.json", "cannot be read"],
  ["parts.json", "is damaged"],
])("reports an OSD whose %s %s, starts all OSDs, and treats no disk as free", async (file, problem) => {
  await osd(1, "/dev/null");
  await osd(2, "/dev/null");
  const path = join(node.deps.paths.dataDir("osd", 1), file);
  using failure = problem === "is damaged" ? null : failFile("readFileSync", path);
  if (failure === null) await writeFile(path, "{");
  expect(await movedOsds(node.deps, async () => [])).toEqual([]);
  for (const id of [1, 2]) await startOsd(node.deps, osdId(id));
  expect(await reportOsds(node.deps)).toMatchObject([
    { state: "running", reason: expect.stringContaining(`${path} ${problem}`) },
    { state: "running", reason: null },
  ]);
  await expect(ownersOf(node.deps, [])).rejects.toMatchObject({ code: "STATE_CORRUPT" });
});

it("does not take an OSD with an unreadable UUID for absent", async () => {
  await osd(1, "/dev/null");
  using _ = failFile("readFileSync", join(node.deps.paths.dataDir("osd", 1), "fsid"));
  const osds = await listLocalOsds(node.deps);
  expect(() => osdWithUuid(osds, "u")).toThrow("EIO");
});
