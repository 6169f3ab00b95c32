import { afterEach, expect, it, vi } from "vitest";
import { z } from "zod";
import * as adminTask from "#ceph/command/admin-task.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import * as admin from "#features/access/s3/radosgw-admin.ts";
import * as uploads from "#features/access/s3/uploads.ts";
import { quotaConditions } from "#features/monitoring/trends/quotas/conditions.ts";
import { watchQuotas } from "#features/monitoring/trends/quotas/watch.ts";
import { binSizeEntry, recycledBytes } from "#features/storage/capacity/recycled-space.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import type { Json } from "#ids/json.ts";
import * as format from "#node/member/formats/member-format.ts";
import * as reports from "#node/services/placed-report.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { sampleShare, servicesWith } from "../../access/shares/samples.ts";

afterEach(() => void vi.restoreAllMocks());

const mib = 2 ** 20;
const { signal } = new AbortController();
const pools = ["meta", "data", "default.rgw.meta", "default.rgw.buckets.index"].map((name, id) => ({
  id,
  name,
}));

/** The first share and the first bucket have the sizes in `state`. All have a quota of 100 MiB. */
function office(count = 1, settings: Partial<Share> = {}) {
  const names = Array.from({ length: count }, (_, at) => `n${at}`);
  const shareWith = (name: string, more = {}) =>
    sampleShare({ name, quotaBytes: 100 * mib, ...settings, ...more });
  const services: Record<string, Json> = { ...servicesWith(...names.map((name) => shareWith(name))) };
  const state = { now: 0, share: 0, bin: 0, bucket: 0, upload: 0, isResting: false };
  const writes = { metadata: 0, data: 0, index: 0 };
  const task = vi.spyOn(adminTask, "runAsAdmin").mockImplementation(async (_, { request }) => {
    writes.metadata += 2;
    const { paths } = z.object({ paths: z.array(z.string()) }).parse(request);
    const size = (at: number) => ({
      usedBytes: at ? 0 : state.share * mib,
      binBytes: at ? 0 : state.bin * mib,
    });
    return Object.fromEntries(paths.map((path, at) => [path, size(at)]));
  });
  const stats = vi.fn(async () =>
    names.map((bucket, at) => ({
      ...{ bucket, marker: bucket, versioning: "off" },
      bucket_quota: { enabled: true, max_size: 100 * mib, max_objects: -1 },
      usage: at
        ? {}
        : {
            "rgw.main": { size_actual: state.bucket * mib },
            "rgw.multimeta": { num_objects: state.upload && 1 },
          },
    })),
  );
  vi.spyOn(admin, "radosgwAdminOf").mockReturnValue(stats);
  vi.spyOn(admin, "hasGateway").mockReturnValue(true);
  vi.spyOn(reports, "specOf").mockReturnValue({ targets: [], count: 1 });
  vi.spyOn(format, "formatOf").mockReturnValue(7);
  vi.spyOn(uploads, "measureUploads").mockImplementation(async () =>
    state.upload ? { count: 1, parts: 3, bytes: state.upload * mib, last_activity: null } : undefined,
  );
  const run = vi.fn(async ([first]: readonly string[]) => {
    const counts = [writes.metadata, writes.data, 0, writes.index];
    if (first === "pg")
      return { pool_stats: counts.map((num_write, poolid) => ({ poolid, stat_sum: { num_write } })) };
    const mdsmap = { fs_name: "shares", metadata_pool: 0, data_pools: [1], info: {} };
    return { standbys: [], filesystems: [{ id: 1, mdsmap }] };
  });
  const setService = vi.fn((key: string, value: Json) => {
    if (value === null) delete services[key];
    else services[key] = value;
  });
  const member = partialMember({
    self: "n1",
    quorum: { report: () => ({ holder: "n1" }) },
    cephView: {
      answers: true,
      maps: { pools },
      get isResting() {
        return state.isResting;
      },
    },
    document: { view: () => ({ services }), setService },
    deps: { steadyNow: () => state.now, cephNode: { commands: { run }, deps: { paths: {} } } },
  });
  const reconcilers = watchQuotas(member);
  /** Returns the numbers of programs and of changes of the document. */
  const pass = async (minutes: number): Promise<number[]> => {
    for (const one of [task, stats, setService, run]) one.mockClear();
    for (let minute = 0; minute < minutes; minute++) {
      state.now += 60_000;
      for (const one of reconcilers) await one.run(signal);
    }
    return [task.mock.calls.length + stats.mock.calls.length, setService.mock.calls.length];
  };
  const store = (sizes: Partial<typeof state>): Promise<number[]> => {
    Object.assign(state, sizes);
    writes.data += 1;
    writes.index += 1;
    return pass(3);
  };
  const texts = (): string[] => quotaConditions(services).map(({ text }) => text);
  const setQuota = (quotaBytes: number) =>
    Object.assign(services, servicesWith(shareWith("n0", { quotaBytes })));
  return { state, member, writes, task, run, pass, store, texts, setQuota };
}

it.each([1, 100])(
  "watches %i shares and buckets with three programs, and an idle cluster with none",
  async (count) => {
    const { state, run, pass, store } = office(count);
    expect(await store({ share: 90, bucket: 90 })).toEqual([3, 2]);
    expect(await pass(10)).toEqual([0, 0]);
    expect(await store({ share: 91, bucket: 91 })).toEqual([3, 0]);
    state.isResting = true;
    await pass(10);
    expect(run).not.toHaveBeenCalled();
  },
);

it("opens the incidents at 85% and ends them below 80%", async () => {
  const { store, texts } = office();
  const open: number[] = [];
  for (const size of [84, 85, 80, 79, 84]) {
    await store({ share: size, bucket: size });
    open.push(texts().length);
  }
  expect(open).toEqual([0, 2, 2, 0, 0]);
});

it("advises deleting the recycle bin or the uploads only if that is enough", async () => {
  const { store, texts } = office(1, { recycleSeconds: 86_400 });
  await store({ share: 90, bin: 40, bucket: 90, upload: 18 });
  expect(texts()).toEqual([
    expect.stringMatching(/recycle bin holds 40.*run: microceph share empty-bin n0 --yes-i-really-mean-it$/),
    expect.stringMatching(/1 unfinished upload with 18.*run: microceph s3 bucket abort-uploads n0 --yes-i/),
  ]);
  await store({ share: 95, bin: 5, bucket: 95, upload: 5 });
  expect(texts()).toEqual([
    expect.stringMatching(/share usage n0.*run: microceph share set n0 --quota 150M$/),
    expect.stringMatching(/run: microceph s3 bucket set n0 --quota 150M$/),
  ]);
});

it("notices a deletion that changes only metadata", async () => {
  const { state, writes, pass, store, texts } = office();
  await store({ share: 90 });
  state.share = 10;
  writes.metadata += 1;
  await pass(1);
  expect(texts()).toEqual([]);
});

it("notices that the recycle bin was emptied right after a measurement", async () => {
  const { state, member, writes, pass, store, texts } = office();
  await store({ share: 90, bin: 40 });
  writes.data += 1;
  await pass(2);
  binSizeEntry.put(member.document, { bytes: 0 }, "n0");
  Object.assign(state, { share: 50, bin: 0 });
  await pass(1);
  expect(texts()).toEqual([]);
});

it("ends the incident at once after the quota was raised", async () => {
  const { store, texts, setQuota } = office();
  await store({ share: 90 });
  setQuota(150 * mib);
  expect(texts()).toEqual([]);
});

it("keeps the incident while the share cannot be read", async () => {
  const { task, store, texts } = office();
  await store({ share: 90 });
  task.mockRejectedValue(new MicrocephError("DEADLINE_EXCEEDED", "timed out"));
  await store({ share: 0 });
  expect(texts()).toHaveLength(1);
});

it("does not watch a Time Machine share", async () => {
  const { task, store, texts } = office(1, { timeMachine: true });
  await store({ share: 100 });
  expect([texts(), task.mock.calls]).toEqual([[], []]);
});

it("stores nothing while a member of the previous release may lead", async () => {
  const { store } = office();
  vi.mocked(format.formatOf).mockReturnValue(6);
  expect(await store({ share: 90, bucket: 90 })).toEqual([0, 0]);
});

it("updates the size of the recycle bin as soon as files are deleted from a full share", async () => {
  const { member, store } = office(1, { recycleSeconds: 86_400 });
  await store({ share: 90, bin: 0 });
  await store({ share: 90, bin: 88 });
  expect(recycledBytes(member.document.view().services)).toBe(88 * mib);
});
