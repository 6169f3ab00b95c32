import { mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished } from "vitest";
import { MicrocephError } from "#errors/microceph-error.ts";
import { inspectQueue } from "#features/lifecycle/recovery/file-system/journals.ts";
import { MetadataPool, type PoolWork } from "#features/lifecycle/recovery/file-system/metadata-pool.ts";
import {
  type Discard,
  type RepairMemory,
  type RepairTools,
  repairFileSystem,
  type Table,
} from "#features/lifecycle/recovery/file-system/repair-steps.ts";

/** A file system that starts once the step `curedBy` has been done. */
function damaged(
  curedBy: "try" | "queue" | "tables" | "rebuild" | "nothing",
  overrides: Partial<RepairTools> = {},
) {
  const steps: string[] = [];
  let isDamaged = true;
  let memory: RepairMemory | null = null;
  let discard: Discard = "none";
  const step = async <T>(name: string, result: T): Promise<T> => {
    steps.push(name);
    return result;
  };
  const tools: RepairTools = {
    damagedRanks: async () => (isDamaged ? [0] : []),
    checkPool: async () => undefined,
    saveMetadata: () => step("save", "/copy"),
    tryStart: async () => {
      steps.push("try");
      isDamaged = !steps.includes(curedBy);
      return !isDamaged;
    },
    isJournalReadable: async () => true,
    resetDamagedQueue: async () => curedBy === "queue" && step("queue", true),
    damagedTables: async () => [],
    replaceTables: () => step("tables", undefined),
    rebuild: () => {
      discard = "discarded";
      return step("rebuild", undefined);
    },
    readDiscard: async () => discard,
    noteDiscard: async (next) => {
      discard = next;
    },
    restartClients: () => step("restart", []),
    scrub: () => step("scrub", []),
  };
  const repair = (confirmed: boolean, once: Partial<RepairTools> = {}) =>
    repairFileSystem(
      { ...tools, ...overrides, ...once },
      {
        name: "shares",
        confirmed,
        memory,
        remember: (next) => {
          memory = next;
        },
        report: () => undefined,
      },
    );
  const rerun = () => {
    memory = null;
    return repair(false);
  };
  return { steps, repair, rerun };
}
const failing = (code: MicrocephError["code"]) => () => Promise.reject(new MicrocephError(code, "failed"));
const toolFails = (data: Record<string, string>) => () =>
  Promise.reject(new MicrocephError("PROGRAM_FAILED", "failed", { data }));
const pointsToBackup = {
  code: "FILE_SYSTEM_DAMAGED",
  hint: expect.stringContaining("microceph backup restore"),
};

it("does not use a confirmation that it does not need", async () => {
  const { steps, repair } = damaged("try");
  expect(await repair(true)).toMatchObject({ journal_discarded: false });
  expect(steps).toEqual(["save", "try", "scrub"]);
});

it("stops before the step that can lose data", async () => {
  const { steps, repair } = damaged("rebuild");
  await expect(repair(false)).rejects.toMatchObject({ code: "DATA_LOSS_UNCONFIRMED" });
  expect(steps).toEqual(["save", "try"]);
});

it.each<Partial<RepairTools>>([
  { checkPool: failing("RECOVERY_REFUSED") },
  { saveMetadata: failing("DISK_FULL") },
])("changes nothing without a sound pool and a copy of it (%#)", async (fault) => {
  const { steps, repair } = damaged("rebuild", fault);
  await expect(repair(true)).rejects.toThrow("failed");
  expect(steps).toEqual([]);
});

it("keeps its first copy after a crash, and still reports that the journal was discarded", async () => {
  const { steps, repair } = damaged("rebuild");
  await expect(repair(true, { restartClients: failing("CANCELLED") })).rejects.toThrow("failed");
  expect(await repair(true)).toMatchObject({ journal_discarded: true, metadata_copy: "/copy" });
  expect(steps).toEqual(["save", "try", "rebuild", "try", "try", "restart", "scrub"]);
});

it.each<[string, ReturnType<typeof damaged>]>([
  ["the rank stays damaged", damaged("nothing")],
  ["a tool fails", damaged("rebuild", { rebuild: toolFails({ program: "cephfs-data-scan" }) })],
  [
    "a tool crashes",
    damaged("rebuild", { rebuild: toolFails({ program: "cephfs-data-scan", signal: "SIGABRT" }) }),
  ],
  ["the scrub leaves damage", damaged("try", { scrub: async () => ["/a"] })],
  [
    "the scrub stops the rank",
    damaged("try", { scrub: failing("CEPH_REFUSED"), damagedRanks: async () => [0] }),
  ],
])("points to the backup if %s", async (_, { repair }) => {
  await expect(repair(true)).rejects.toMatchObject(pointsToBackup);
});

it.each<Record<string, string>>([{ program: "cephfs-data-scan", signal: "SIGKILL" }, { program: "rados" }])(
  "advises another attempt after the failure %j",
  async (data) => {
    await expect(damaged("rebuild", { rebuild: toolFails(data) }).repair(true)).rejects.toMatchObject({
      hint: expect.stringMatching(/^Run `microceph cluster recover/),
    });
  },
);

it("finishes a rebuild that was interrupted", async () => {
  const { steps, repair } = damaged("rebuild");
  await expect(repair(true, { rebuild: failing("CANCELLED") })).rejects.toThrow("failed");
  expect(await repair(true)).toMatchObject({ journal_discarded: true });
  expect(steps).toEqual(["save", "try", "rebuild", "try", "restart", "scrub"]);
});

it.each(["tryStart", "scrub"])(
  "does not use an old confirmation for new damage after a crash in %s",
  async (step) => {
    const { steps, repair } = damaged("try");
    await expect(repair(true, { [step]: failing("CANCELLED") })).rejects.toThrow("failed");
    const damagedAgain = { damagedRanks: async () => [0], tryStart: async () => false };
    await expect(repair(true, damagedAgain)).rejects.toMatchObject({ code: "RECOVERY_REFUSED" });
    expect(steps).not.toContain("rebuild");
  },
);

it.each(["resumed", "new"])(
  "restarts the clients once, and reports the discard once, in a %s job",
  async (job) => {
    const { steps, repair, rerun } = damaged("rebuild");
    await expect(repair(true, { scrub: failing("CANCELLED") })).rejects.toThrow("failed");
    expect(await (job === "new" ? rerun() : repair(true))).toMatchObject({ journal_discarded: true });
    expect(await rerun()).toMatchObject({ journal_discarded: false });
    expect(steps.filter((step) => step === "restart")).toHaveLength(1);
  },
);

it("keeps the journal if only the purge queue is damaged", async () => {
  const { steps, repair } = damaged("queue");
  expect(await repair(true)).toMatchObject({
    journal_discarded: false,
    warnings: [expect.stringContaining("purge queue")],
  });
  expect(steps).toEqual(["save", "try", "queue", "try", "scrub"]);
});

const withTables = (...tables: Table[]): Partial<RepairTools> => ({ damagedTables: async () => tables });

it("keeps the journal, and needs no confirmation, if only the inode table and the pointer are damaged", async () => {
  const { steps, repair } = damaged("tables", withTables("pointer", "inode"));
  expect(await repair(false)).toMatchObject({ journal_discarded: false, warnings: [] });
  expect(steps).toEqual(["save", "try", "tables", "try", "scrub"]);
});

it.each<Table>(["session", "snap"])("asks before it replaces the table %s", async (table) => {
  const { steps, repair } = damaged("tables", withTables("inode", table));
  await expect(repair(false)).rejects.toMatchObject({
    code: "DATA_LOSS_UNCONFIRMED",
    message: expect.stringContaining("keeps the journal"),
  });
  expect(steps).toEqual(["save", "try"]);
});

it("restarts the clients once after it has replaced their sessions, even in a later job", async () => {
  const { steps, repair, rerun } = damaged("tables", withTables("session"));
  await expect(repair(true, { restartClients: failing("CANCELLED") })).rejects.toThrow("failed");
  expect(await rerun()).toMatchObject({
    journal_discarded: false,
    warnings: [expect.stringContaining("Mount the file system again")],
  });
  expect(await rerun()).toMatchObject({ warnings: [] });
  expect(steps.filter((step) => step === "restart")).toHaveLength(1);
});

it("discards the journal only with a confirmation if new tables do not help", async () => {
  const { steps, repair } = damaged("rebuild", withTables("inode"));
  await expect(repair(false)).rejects.toMatchObject({ code: "DATA_LOSS_UNCONFIRMED" });
  expect(steps).toEqual(["save", "try", "tables", "try"]);
  expect(await damaged("rebuild", withTables("inode")).repair(true)).toMatchObject({
    journal_discarded: true,
  });
});

it("keeps the journal if it could not replace a table", async () => {
  const { steps, repair } = damaged("rebuild", withTables("snap"));
  await expect(repair(true, { replaceTables: toolFails({ program: "rados" }) })).rejects.toThrow("failed");
  await expect(repair(true)).rejects.toMatchObject({ code: "RECOVERY_REFUSED" });
  expect(steps).not.toContain("rebuild");
});

it.each([
  ["OK", 9, "intact"],
  ["DAMAGED\nObjects missing:", 4, "intact"],
  ["DAMAGED\nObjects missing:", 9, "damaged"],
  ["DAMAGED\nCorrupt regions:", 4, "damaged"],
])("takes a purge queue with the report %j that ends at %i for %s", async (report, write_pos, state) => {
  const tool = async (mode: string) => ({
    stdout:
      mode === "header"
        ? JSON.stringify({ expire_pos: 4, write_pos })
        : `Overall journal integrity: ${report}`,
  });
  expect(await inspectQueue(tool)).toBe(state);
});

it("stops a copy that fills the disk, and deletes it", async () => {
  const state = await mkdtemp(join(tmpdir(), "repair-"));
  onTestFinished(() => rm(state, { recursive: true }));
  let spare = 100;
  const run = async (_: string, args: string[], { signal }: { signal: AbortSignal }) => {
    await writeFile(args.at(-1) ?? "", "part");
    spare = -1;
    await new Promise((_resolve, reject) => signal.addEventListener("abort", reject));
  };
  const work = {
    id: "job",
    signal: new AbortController().signal,
    cluster: { deps: { cephNode: { deps: { paths: { state }, run } } } },
    ceph: { poolUsage: async () => new Map([["meta", 1]]) },
  };
  const saved = new MetadataPool(work as unknown as PoolWork, "meta").save(async () => spare);
  await expect(saved).rejects.toMatchObject({ code: "DISK_FULL" });
  expect(await readdir(join(state, "saved-metadata"))).toEqual([]);
});

/** The pool as n1 sees it, while n2 has its lock. */
function lockedPool(presence: string, groupState = "active+clean") {
  const verbs: string[] = [];
  const run = async (_: string, args: string[]) => {
    if (!args.includes("setxattr")) verbs.push(args[args.indexOf("lock") + 1] ?? "");
    return { stdout: JSON.stringify({ lockers: [{ name: "client.7", cookie: "n2" }] }) };
  };
  const cluster = {
    self: "id1",
    handle: "n1",
    document: { view: () => ({ labels: {}, nodes: {} }) },
    journal: { members: () => new Map([["id2", { name: "n2", handle: "n2" }]]) },
    presence: { stateOf: () => presence },
    deps: { cephNode: { deps: { paths: {}, run } } },
  };
  const ceph = { run: async () => ({ pg_stats: [{ state: "active+clean" }, { state: groupState }] }) };
  return { verbs, pool: new MetadataPool({ cluster, ceph } as unknown as PoolWork, "meta") };
}

it.each(["alive", "suspect"])(
  "leaves the repair to a member that has begun it and is %s",
  async (presence) => {
    const { verbs, pool } = lockedPool(presence);
    await expect(pool.lock()).rejects.toThrow("n2 has begun");
    await pool.unlock();
    expect(verbs).toEqual(["info", "info"]);
  },
);

it("does not take back a lock that was broken", async () => {
  const { verbs, pool } = lockedPool("failed");
  await expect(pool.confirmLock()).rejects.toMatchObject({ code: "RECOVERY_REFUSED" });
  expect(verbs).toEqual(["info"]);
});

it("takes the repair over from a member that has failed", async () => {
  const { verbs, pool } = lockedPool("failed");
  await pool.lock();
  expect(verbs).toEqual(["info", "break", "get"]);
});

it.each(["undersized+peered", "active+clean+inconsistent", "active+recovery_unfound"])(
  "refuses a pool with a placement group that is %s",
  async (state) => {
    await expect(lockedPool("alive", state).pool.check()).rejects.toMatchObject({ code: "RECOVERY_REFUSED" });
  },
);
