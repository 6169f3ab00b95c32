import { afterEach, expect, it, vi } from "vitest";
import { z } from "zod";
import * as adminTask from "#ceph/command/admin-task.ts";
import { KindRegistry } from "#control/services/registry.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import * as memberPlan from "#features/access/lan-name/member-plan.ts";
import { listShares } from "#features/access/shares/report.ts";
import { accountEntry } from "#features/access/users/accounts.ts";
import type { Json } from "#ids/json.ts";
import * as reports from "#node/services/placed-report.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";
import { alice, sampleShare, servicesWith } from "./samples.ts";

afterEach(() => void vi.restoreAllMocks());

/** The shares are spread over two file systems. The directory of the second is missing, and the third cannot be read. */
function office(count: number) {
  const shares = Array.from({ length: count }, (_, at) =>
    sampleShare({ name: `share${1000 + at}`, fs: at < count - 1 ? "shares" : "archive" }),
  );
  const services = { ...servicesWith(...shares), [accountEntry.keyOf("alice")]: alice };
  const ceph = { bytes: 7, writes: 0 };
  const run = vi.fn(async ([first, second]: readonly string[]): Promise<Json> => {
    if (first === "pg") return { pool_stats: [{ poolid: 2, stat_sum: { num_write: ceph.writes } }] };
    if (second === "ls") return ["shares", "archive"].map((name) => ({ name, data_pool_ids: [2] }));
    return { path: shares[0]?.path ?? "", bytes_used: ceph.bytes, mtime: "2026-03-04 10:30:00" };
  });
  const task = vi.spyOn(adminTask, "runAsAdmin").mockImplementation(async (_, { request }) => {
    const { paths } = z.object({ paths: z.array(z.string()) }).parse(request);
    const readable = paths.filter((path) => path !== shares[2]?.path);
    return Object.fromEntries(
      readable.map((path) => [path, path === shares[1]?.path ? null : { usedBytes: 7 }]),
    );
  });
  vi.spyOn(memberPlan, "hostNames").mockReturnValue(() => null);
  vi.spyOn(reports, "placedReport").mockReturnValue(
    partial<ReturnType<typeof reports.placedReport>>({
      wanted: { targets: [] },
      nodes: [{ state: "placed" }],
    }),
  );
  const member = partialMember({
    document: { view: () => ({ services, nodes: {}, config: {} }) },
    journal: { entries: () => [], members: () => new Map() },
    cephView: { maps: { pools: [] } },
    deps: {
      store: { requiredFormat: () => 7 },
      cephNode: { kinds: new KindRegistry([]), commands: { run }, deps: { paths: {} } },
    },
  });
  return { member, ceph, run, task, accountReads: vi.spyOn(accountEntry, "all") };
}

it.each([6, 360])(
  "lists %i shares with one task for each file system, and reads the accounts once",
  async (count) => {
    const { member, run, task, accountReads } = office(count);
    const rows = await listShares(member);
    expect([run, task, accountReads].map(({ mock }) => mock.calls.length)).toEqual([4, 2, 1]);
    expect(rows).toHaveLength(count);
    expect(rows.slice(0, 4)).toMatchObject([
      { used_bytes: 7, endpoints: [{ problem: null }] },
      { used_bytes: null, endpoints: [{ problem: "the share's directory no longer exists" }] },
      { used_bytes: null, endpoints: [{ unconfirmed: "unknown" }] },
      { used_bytes: 7, endpoints: [{ problem: null }] },
    ]);
  },
);

it("lists the shares of one file system while another does not answer", async () => {
  const { member, task } = office(6);
  task.mockRejectedValueOnce(new MicrocephError("DEADLINE_EXCEEDED", "timed out"));
  const rows = await listShares(member);
  expect(rows.map(({ endpoints }) => endpoints[0]?.unconfirmed)).toEqual([
    ...Array(5).fill("unknown"),
    undefined,
  ]);
});

it("keeps the answers from before a timeout", async () => {
  const { member, task } = office(6);
  task.mockImplementationOnce(async (_, { onProgress }) => {
    onProgress?.({ [sampleShare({ name: "share1001" }).path]: { usedBytes: 9 } });
    throw new MicrocephError("DEADLINE_EXCEEDED", "timed out");
  });
  expect((await listShares(member)).map(({ used_bytes }) => used_bytes)).toEqual([
    null,
    9,
    null,
    null,
    null,
    7,
  ]);
});

it("serves simultaneous requests with one reading, and a later request with a new one", async () => {
  const { member, task } = office(6);
  await Promise.all([listShares(member), listShares(member), listShares(member)]);
  expect(task).toHaveBeenCalledTimes(2);
  await listShares(member);
  expect(task).toHaveBeenCalledTimes(4);
});

it("starts no task while the total of the shares is the same, and reports when it read the sizes", async () => {
  const { member, ceph, run, task } = office(6);
  task.mockImplementation(async (_, { request }) => {
    const { paths } = z.object({ paths: z.array(z.string()) }).parse(request);
    return Object.fromEntries(paths.map((path) => [path, { usedBytes: task.mock.calls.length }]));
  });
  const list = async () =>
    (await listShares(member)).map(({ used_bytes, used_at }) => [used_bytes, used_at])[0];
  expect(await list()).toEqual([1, undefined]);
  expect(await list()).toEqual([1, expect.stringMatching(/Z$/)]);
  ceph.bytes += 1;
  expect(await list()).toEqual([3, undefined]);
  ceph.writes += 1;
  expect(await list()).toEqual([5, undefined]);
  run.mockRejectedValue(new MicrocephError("DEADLINE_EXCEEDED", "timed out"));
  expect([await list(), await list()]).toEqual([
    [7, undefined],
    [9, undefined],
  ]);
});

it("starts no program for a single share", async () => {
  const { member, task } = office(1);
  expect(await listShares(member)).toMatchObject([{ used_bytes: 7 }]);
  expect(task).not.toHaveBeenCalled();
});
