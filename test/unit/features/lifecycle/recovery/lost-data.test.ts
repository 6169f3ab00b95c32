import { afterEach, expect, it, vi } from "vitest";
import * as adminTask from "#ceph/command/admin-task.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { giveUp, readPlan } from "#features/lifecycle/recovery/lost-data/give-up-job.ts";
import { contentsOf, keyOfHead } from "#features/lifecycle/recovery/lost-data/owners.ts";
import { withLosses } from "#features/protection/backup/saving/unreadable-files.ts";
import { closeLosses, lossEntry, lossText, recordedLosses } from "#features/storage/snapshots/lost-data.ts";
import type { Json } from "#ids/json.ts";
import type { CephWork } from "#node/define-job.ts";
import { partial } from "#test/support/partial-member.ts";

const object = {
  oid: "rbd_data.1a.0000000000000000",
  snapid: -2,
  pool: 3,
  namespace: "",
  need: "22'4",
  group: "3.0",
};
const loss = {
  source: "image:vms/disk",
  sourceId: "1a",
  path: ".",
  isLive: true,
  objects: [{ name: object.oid, group: "3.0" }],
};
const names = ["meta", "files", "vms", "default.rgw.buckets.data", "default.rgw.buckets.index", "vms.ec"];
const pools = names.map((name, index) => ({ id: index + 1, name, erasure: name.endsWith(".ec") }));

it.each([
  ["a file", 2, "10000000000.00000003", { kind: "file", place: "shares", listedIn: [1] }],
  ["a directory", 1, "10000000000.00000000", null],
  ["a journal", 1, "200.00000001", null],
  ["an image", 3, object.oid, { kind: "image", place: "vms", listedIn: [3] }],
  [
    "an image with a data pool",
    6,
    "rbd_data.3.1a.0000000000000000",
    { kind: "image", place: "vms", listedIn: [3] },
  ],
  ["an image's header", 3, "rbd_header.1a", null],
  ["an S3 object", 4, "marker_key", { kind: "bucket", place: "", listedIn: [5] }],
  ["a bucket's index", 5, ".dir.marker.0", null],
])("recognises whether %s is contents", (_, pool, oid, contents) => {
  expect(contentsOf({ ...object, pool, oid }, pools, [{ name: "shares", data: [2], metadata: 1 }])).toEqual(
    contents,
  );
});

it("reads an S3 key from the name of its first part", () => {
  const parts = ["a_b", "__a", "__shadow_x", "_:v1_a_b", "_shadow_.x_1", "_multipart_a.2~x.1"];
  expect(parts.map(keyOfHead)).toEqual(["a_b", "_a", "_shadow_x", "a_b", undefined, undefined]);
});

afterEach(() => void vi.restoreAllMocks());

type Lost = typeof object;
const lostIn = (group: string, oid: string, snapid = -2): Lost => ({
  ...object,
  group,
  pool: Number.parseInt(group, 10),
  oid,
  snapid,
});
const photo = lostIn("2.0", "100.00000000");
const disk = { name: "vms/disk", id: "1a", inTrash: false };

/** A Ceph with unfound objects. `meanwhile` runs when the loss has been recorded. */
function cluster(lost = [object], meanwhile: object = {}, readers = [disk]) {
  const state = { lost, up: true, status: "already probed", staleReports: 0 };
  const services: Record<string, Json> = {};
  const marked: string[] = [];
  const mdsmap = { fs_name: "shares", metadata_pool: 1, data_pools: [2], info: {} };
  const run = async ([first, group = "", verb, argument]: readonly string[]): Promise<unknown> => {
    if (first === "fs") return { standbys: [], filesystems: [{ id: 1, mdsmap }] };
    if (group === "dump") {
      const isStale = state.lost.length === 0 && state.staleReports > 0 && state.staleReports-- > 0;
      const pg_stats = [...new Set(lost.map((one) => one.group))].map((pgid) => {
        const count = state.lost.filter((one) => one.group === pgid).length;
        const name = isStale ? "active+recovery_unfound" : "active";
        return { pgid, acting: [1], state: name, stat_sum: { num_objects_unfound: count } };
      });
      return { pg_stats };
    }
    const own = state.lost.filter((one) => one.group === group);
    if (verb === "mark_unfound_lost") {
      marked.push(`${argument} ${own.length} in ${group}`);
      state.lost = state.lost.filter((one) => !own.includes(one));
      return null;
    }
    // Ceph orders the objects by their hash, so the offset must have it.
    const all = own.map((one, hash) => ({ oid: { ...one, hash }, need: one.need }));
    const rest = all.slice(argument === undefined ? 0 : JSON.parse(argument).hash + 1);
    return {
      objects: rest.slice(0, 256),
      ...(state.status !== "peering" && { might_have_unfound: [{ status: state.status }] }),
      more: rest.length > 256,
    };
  };
  const setService = (key: string, value: Json): void => {
    services[key] = value;
    Object.assign(state, meanwhile);
  };
  const tasks = vi
    .spyOn(adminTask, "runAsAdmin")
    .mockImplementation(async (_, { name }) =>
      name.includes("files") ? { 100: ["/a/b.jpg"] } : { "1a": readers },
    );
  const ceph = { run, pools: async () => pools, osdDump: async () => ({ osds: [{ id: 2, up: state.up }] }) };
  const work = partial<CephWork>({
    ceph,
    cluster: {
      document: { view: () => ({ services }), setService },
      deps: { now: () => 1, cephNode: { commands: ceph, deps: { paths: {} } } },
    },
    report: () => {},
  });
  const list = async () => (await readPlan(work)).losses.map(lossText);
  return {
    work,
    state,
    marked,
    tasks,
    list,
    giveUp: (losses = [loss]) => giveUp({ objects: lost, losses }, work),
  };
}

it("records a loss and gives it up once, also when the job runs again", async () => {
  const { work, marked, giveUp } = cluster();
  await giveUp();
  await giveUp();
  expect(marked).toHaveLength(1);
  expect(recordedLosses(work.cluster)).toMatchObject([{ ...loss, isOpen: true }]);
});

it("completes a run that an OSD's stop has interrupted, and records each loss once", async () => {
  const { work, state, marked } = cluster([photo, lostIn("2.1", "100.00000001")]);
  const { run } = work.ceph;
  vi.spyOn(work.ceph, "run").mockImplementation(async (words, call) => {
    if (words[1] !== "scrub") return run(words, call);
    state.up = false;
    throw new MicrocephError("CEPH_REFUSED", "the group has no primary OSD", { data: { errno: "EAGAIN" } });
  });
  await expect(giveUp(await readPlan(work), work)).rejects.toThrow("osd.2, which is down");
  state.up = true;
  await giveUp(await readPlan(work), work);
  expect(marked).toEqual(["revert 1 in 2.0", "revert 1 in 2.1"]);
  expect(recordedLosses(work.cluster)).toMatchObject([{ objects: [{ group: "2.0" }, { group: "2.1" }] }]);
});

it("keeps older versions, except in an erasure-coded pool, where Ceph cannot", async () => {
  const { marked, giveUp } = cluster([object, lostIn("6.0", "rbd_data.3.1a.0000000000000000")]);
  await giveUp();
  expect(marked).toEqual(["revert 1 in 3.0", "delete 1 in 6.0"]);
});

it("ends only when Ceph reports the data as available, because a restore is refused until then", async () => {
  const { state, giveUp } = cluster();
  state.staleReports = 2;
  await giveUp();
  expect(state.staleReports).toBe(0);
});

it("does not wait for an OSD that Ceph will never ask", async () => {
  const { state, marked, giveUp } = cluster();
  state.status = "not queried";
  await giveUp();
  expect(marked).toHaveLength(1);
});

it("lists all objects of a group that has lost more than Ceph lists at a time", async () => {
  const parts = Array.from({ length: 600 }, (_, index) =>
    lostIn("2.0", `200.${String(index).padStart(8, "0")}`),
  );
  expect(await cluster([...parts, photo]).list()).toContain('"a/b.jpg" in fs:shares');
});

it.each([
  ["another pool", lostIn("5.0", ".dir.marker.0"), ['"a/b.jpg" in fs:shares', "image:vms/disk"]],
  ["the file's group", lostIn("2.0", "foreign"), ["image:vms/disk"]],
  ["the file's directories", lostIn("1.0", "1.00000000"), ["image:vms/disk"]],
  ["the image's pool", lostIn("3.1", "rbd_header.2b"), ['"a/b.jpg" in fs:shares']],
])("offers the rest if more than contents is lost in %s", async (_, other, offered) => {
  expect(await cluster([photo, object, other]).list()).toEqual(offered);
});

it.each([
  ["an image", disk, -2, "image:vms/disk"],
  ["a snapshot", disk, 4, "deleted data or snapshots of image:vms/disk"],
  ["an image in the trash", { ...disk, inTrash: true }, -2, "deleted data or snapshots of image:vms/disk"],
])("counts the clones of %s as damaged", async (_, parent, snapid, text) => {
  const clone = { name: "k8s/clone", id: "2b", inTrash: false };
  expect(await cluster([{ ...object, snapid }], {}, [parent, clone]).list()).toEqual([
    text,
    "image:k8s/clone",
  ]);
});

it("renames the live files at the paths that it has listed", async () => {
  const { tasks, giveUp } = cluster([photo, object]);
  const objects = [{ name: photo.oid, group: photo.group }];
  const file = { source: "share:photos", sourceId: "/volumes/p", path: "b.jpg", isLive: true, objects };
  await giveUp([loss, file, { ...file, path: "old.jpg", isLive: false }]);
  expect(tasks.mock.calls.map(([, { request }]) => request)).toEqual([
    { fs: "shares", links: [{ inode: "100", path: "/volumes/p/b.jpg" }] },
  ]);
});

it.each([
  ["image:vms/disk", "image:vms/disk-restored", true],
  ["bucket:docs", "bucket:docs/restored/a", true],
  ["image:vms/disk", "image:vms/disk", false],
  ["share:photos", "share:photos/restored", false],
])("after a restore of %s to %s, knows whether damaged data is in use", (source, to, isOpen) => {
  const { cluster: member } = cluster().work;
  lossEntry.put(member.document, { ...loss, source, at: 1, isOpen: true }, "a");
  closeLosses(member, () => true, to);
  expect(recordedLosses(member)).toMatchObject([{ isOpen, ...(isOpen && { restoredTo: to }) }]);
});

it.each([
  ["another object is lost", { lost: [object, lostIn("3.0", "rbd_header.1a")] }, /more data has been lost/],
  ["an OSD goes down", { up: false }, /might still be on osd.2/],
  ["Ceph asks another OSD", { status: "querying" }, /not asked all OSDs/],
])("gives nothing up if %s at the last moment", async (_, change, refusal) => {
  const { marked, giveUp } = cluster([object], change);
  await expect(giveUp()).rejects.toThrow(refusal);
  expect(marked).toEqual([]);
});

it("counts a backup as incomplete while a loss is open, and discards one that was running", () => {
  const open = { ...loss, id: "a", at: 1, isOpen: true };
  const renamed = { source: "image:vms/other", sourceId: "1a" };
  const closed = [{ ...open, isOpen: false }];
  expect(withLosses({}, renamed, [open], [open])).toMatchObject({ unreadable: [{ path: "." }] });
  expect(withLosses({}, renamed, [open], closed)).toEqual({});
  expect(withLosses({}, { source: loss.source, sourceId: "2b" }, [], [open])).toEqual({});
  for (const before of [[], [{ ...open, at: 0 }]])
    expect(() => withLosses({}, renamed, before, closed)).toThrow(/given up during the backup/);
});

it("gives nothing up while a group is peering, and says why", async () => {
  const { state, marked, list, giveUp } = cluster();
  state.status = "peering";
  await expect(list()).rejects.toThrow("has not asked all OSDs");
  await expect(giveUp()).rejects.toThrow("has not asked all OSDs");
  expect(marked).toEqual([]);
});
