import { mkdir, mkdtemp, readdir, readFile, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, expect, it } from "vitest";
import { finishReset, isShut, markReset, openWindow, removeLeftoverCopies } from "#node/node-reset.ts";
import { failFile } from "#test/support/failing-files.ts";

let dir: string;
beforeEach(async () => {
  dir = await mkdtemp(join(tmpdir(), "reset-"));
  for (const folder of [
    ...["etcd/member", "etcd.restored/member", "monitor-rebuild/store.db"],
    ...["conf", "data/osd/ceph-3", "data/mon/ceph-n1", "run", "supervisors", "copies"],
  ]) {
    await mkdir(join(dir, folder), { recursive: true });
  }
  for (const file of [
    "state.db",
    "node.key",
    "node.key.copy",
    "node.key.copy.aside-1",
    "node.key.aside-2",
    "conf/ceph.conf",
    "data/osd/ceph-3/osd-backing.img",
    "daemon.log",
  ]) {
    await writeFile(join(dir, file), file);
  }
});
afterEach(() => rm(dir, { recursive: true, force: true }));

it("nothing goes without the decision", async () => {
  expect(await finishReset(dir)).toBe(false);
  expect(await readdir(dir)).toContain("node.key");
});

it("a reset takes identity, keys and state, and sets OSDs aside with what they hold; run again it is done", async () => {
  await markReset(dir, { now: 0, shut: false });
  expect(await finishReset(dir)).toBe(true);
  expect((await readdir(dir)).sort()).toEqual(["conf", "daemon.log", "kept"]);
  expect(await readdir(join(dir, "conf"))).toEqual([]);
  const kept = join(dir, "kept", "1970-01-01T000000.000Z", "osd", "ceph-3", "osd-backing.img");
  expect(await readFile(kept, "utf8")).toContain("osd-backing");
  expect(await finishReset(dir)).toBe(false);
});

it("a reset that was cut short at any file is completed", async () => {
  await markReset(dir, { now: 0, shut: false });
  await mkdir(join(dir, "kept", "1970-01-01T000000.000Z"), { recursive: true });
  await rm(join(dir, "state.db"));
  await rm(join(dir, "etcd"), { recursive: true });
  expect(await finishReset(dir)).toBe(true);
  expect(await readdir(join(dir, "kept", "1970-01-01T000000.000Z", "osd"))).toEqual(["ceph-3"]);
  expect(await readdir(dir)).not.toContain("node.key");
});

it("completes a reset whose marker is damaged, and keeps the OSDs", async () => {
  await writeFile(join(dir, "reset.json"), "");
  expect(await finishReset(dir)).toBe(true);
  expect((await readdir(dir)).sort()).toEqual(["conf", "daemon.log", "kept", "window-shut"]);
});

it("deletes the spare copies that an earlier version's reset has left, unless the node has daemons", async () => {
  await mkdir(join(dir, "supervisors/mon.n1"));
  await removeLeftoverCopies(dir);
  expect(await readdir(dir)).toContain("copies");
  await rm(join(dir, "supervisors"), { recursive: true });
  await removeLeftoverCopies(dir);
  expect(await readdir(dir)).not.toContain("copies");
});

it("a node that its cluster has removed is not taken back before somebody says so", async () => {
  await markReset(dir, { now: 0, shut: true });
  expect(await finishReset(dir)).toBe(true);
  expect(await isShut(dir)).toBe(true);
  await openWindow(dir);
  expect(await isShut(dir)).toBe(false);
});

it.each(["data/osd", "conf"])(
  "keeps the OSDs and stays pending if %s cannot be listed",
  async (directory) => {
    await markReset(dir, { now: 0, shut: false });
    {
      using _ = failFile("readdir", join(dir, directory));
      await expect(finishReset(dir)).rejects.toMatchObject({
        code: "STATE_CORRUPT",
        message: expect.stringContaining("EIO"),
      });
    }
    expect(await finishReset(dir)).toBe(true);
    expect(await readdir(join(dir, "kept/1970-01-01T000000.000Z/osd/ceph-3"))).toEqual(["osd-backing.img"]);
    expect(await readdir(join(dir, "conf"))).toEqual([]);
  },
);

it("keeps the spare copies if the daemons cannot be listed", async () => {
  using _ = failFile("readdir", join(dir, "supervisors"));
  await expect(removeLeftoverCopies(dir)).rejects.toThrow("EIO");
  expect(await readdir(dir)).toContain("copies");
});
