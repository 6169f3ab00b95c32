import { afterEach, expect, it, vi } from "vitest";
import * as outcomes from "#features/cluster/jobs/outcomes.ts";
import { importEndpoints } from "#features/lifecycle/share-import/contract.ts";
import { feature } from "#features/lifecycle/share-import/feature.ts";
import * as task from "#features/lifecycle/share-import/import-task.ts";
import { importJob, topicOf } from "#features/lifecycle/share-import/job.ts";
import * as sources from "#features/lifecycle/share-import/sources.ts";
import type { Json } from "#ids/json.ts";
import type { Call } from "#node/call.ts";
import * as cephWait from "#node/ceph-wait.ts";
import { sampleShare, servicesWith } from "../../access/shares/samples.ts";
import { fakeDaemon } from "../../protection/backup/two-disks.ts";

afterEach(() => void vi.restoreAllMocks());

const none = { files: 0, bytes: 0 };
const omissions = { renamed: 0, skipped: 0, missing: 0, examples: [] };

/** The real handlers and the real job, on a share that has `imported` files of the source. */
function importing(imported: number) {
  const { member, daemon, tools } = fakeDaemon("/unused");
  Object.assign(member.services, servicesWith(sampleShare()));
  const job = { request: null as Json, memory: null as Json, state: "running", error: { code: "" } };
  let compared: boolean | undefined;
  vi.spyOn(cephWait, "untilCephAnswers").mockResolvedValue();
  vi.spyOn(sources, "resolveSource").mockResolvedValue({ kind: "directory", path: "/old", folder: [] });
  vi.spyOn(task, "runTask").mockImplementation(async (name, { checksum }) => {
    compared = checksum;
    if (name === "copy") return { ...none, ...omissions, unchanged: 0, report: null, replaced: null };
    const unknown = { files: checksum ? imported : 0, bytes: 0 };
    const plan = { new: none, changed: none, unchanged: none, unknown, folders: 0, ...omissions };
    return { plan, needed: 0, used: 0, pool: "data" };
  });
  vi.spyOn(outcomes, "jobOutcomes").mockImplementation(() => {
    const topic = job.request && topicOf(job.request as never);
    return topic ? [{ id: "1", state: job.state, topic, member: { id: member.cluster.self } } as never] : [];
  });
  const call = {
    cluster: member.cluster,
    daemon: Object.assign(daemon, { jobs: { get: () => job } }),
    join: (_: unknown, request: Json) => Object.assign(job, { request, memory: null }),
  } as unknown as Call;
  /** Runs the job, and returns whether it has compared contents. */
  const resume = async (): Promise<boolean | undefined> => {
    const remember = (memory: Json): void => void Object.assign(job, { memory });
    await importJob.run(daemon, job.request as never, { ...tools, memory: job.memory as never, remember });
    imported = 9;
    return compared;
  };
  const start = async (body: object = {}): Promise<boolean | undefined> => {
    const request = importEndpoints.importShare.body.parse({ from: "/old", consent: true, ...body });
    await feature.handlers.importShare({ name: "photos", ...request }, call);
    return resume();
  };
  const end = (code: string): void =>
    void Object.assign(job, { state: code === "" ? "success" : "failure", error: { code } });
  const continueFailed = async () => start(await feature.handlers.failedImport({ name: "photos" }, call));
  return { start, resume, end, continueFailed };
}

it.each(["", "IMPORT_INCOMPLETE"])("compares after a first pass that has ended with %j", async (code) => {
  const { start, end } = importing(0);
  await start();
  end(code);
  expect([await start(), await start({ checksum: false })]).toEqual([true, false]);
});

it("continues a first pass without reading its files again, and compares afterwards", async () => {
  const { start, resume, end, continueFailed } = importing(0);
  await start();
  expect(await resume()).toBe(false);
  end("IMPORT_SOURCE_FAILED");
  expect([await continueFailed(), await start()]).toEqual([false, false]);
  end("");
  expect(await start()).toBe(true);
});

it("still compares when a repeated import is continued", async () => {
  const { start, resume, end, continueFailed } = importing(9);
  expect([await start(), await resume()]).toEqual([true, true]);
  end("CANCELLED");
  expect([await continueFailed(), await start()]).toEqual([true, true]);
});
