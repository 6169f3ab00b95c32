import { once } from "node:events";
import { existsSync, mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { type AddressInfo, createServer } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { DatabaseSync } from "node:sqlite";
import { describe, expect, it, onTestFinished, vi } from "vitest";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { kinds } from "#control/decisions.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { moveRequest } from "#features/lifecycle/move-in/contract.ts";
import { moveJob, startMove } from "#features/lifecycle/move-in/move.ts";
import { type Mover, planMoves } from "#features/lifecycle/move-in/plan.ts";
import { untilSpare } from "#features/lifecycle/move-in/spare.ts";
import { runsThere } from "#features/lifecycle/move-in/their-process.ts";
import { Call } from "#node/call.ts";
import type { MemberWork } from "#node/define-job.ts";
import type { JobTools } from "#node/jobs.ts";
import type { NodeContext } from "#node/node-context.ts";
import { adoptedFsid, adoptedMember } from "#test/support/adopted-member.ts";

function folder(path: string, files: Record<string, string>): string {
  mkdirSync(path, { recursive: true });
  for (const [name, text] of Object.entries(files)) writeFileSync(join(path, name), text);
  return path;
}

/** A host on which MicroCeph has osd.1. `elsewhere`: the jobs of the other members. */
function host(commands: object = {}) {
  const from = mkdtempSync(join(tmpdir(), "move-"));
  onTestFinished(() => rmSync(from, { recursive: true }));
  folder(join(from, "current/conf"), { "ceph.conf": `fsid = ${adoptedFsid}\n` });
  const theirs = folder(join(from, "common/data/osd/ceph-1"), { ready: "", fsid: "", block: "" });
  const [paths, stop, next] = [cephPaths(join(from, "ours")), vi.fn(), vi.fn()];
  const elsewhere: object[] = [];
  const answer = (metadata: object[]) => async () => ({ body: { type: "sync", metadata } });
  const cephNode = { commands, deps: { paths, runner: { stop } }, inOrder: (work: () => unknown) => work() };
  const cluster = {
    ...adoptedMember(),
    forward: answer(elsewhere),
    voters: () => [],
    // Without a quorum, jobs take turns by polling the other members.
    quorum: { report: () => ({ ok: false }) },
    addressesOf: () => [],
    deps: { cephNode, inject: answer([]), versions: { ceph: "20.2.0" } },
  };
  const daemon = { cluster, settled: vi.fn(), events: { next }, jobs: { get: vi.fn() } };
  const tools = {
    cluster,
    daemon,
    report: vi.fn(),
    atEnd: vi.fn(),
    signal: new AbortController().signal,
  } as unknown as MemberWork & JobTools;
  return { from, theirs, paths, stop, next, elsewhere, entries: cluster.entries, tools };
}

it("sees by its lock that a daemon without an admin socket runs", async () => {
  const { theirs } = host();
  const osd = { theirs, socket: join(theirs, "gone.asok") };
  // SQLite locks as BlueStore does, with fcntl.
  const holder = new DatabaseSync(join(theirs, "fsid"));
  holder.exec("BEGIN EXCLUSIVE");
  expect(await runsThere(osd)).toBe(true);
  holder.close();
  expect(await runsThere(osd)).toBe(false);
});

it.each(["another", "the same"])("leaves a new OSD with an old number running, on %s disk", async (disk) => {
  const { from, theirs, paths, stop, tools } = host();
  const ours = folder(paths.dataDir("osd", "1"), { ready: "", fsid: "new", keyring: "", own: "" });
  symlinkSync(disk === "another" ? "own" : join(theirs, "block"), join(ours, "block"));
  await expect(moveJob.run(tools.daemon, { from, daemon: "osd.1", back: true }, tools)).rejects.toThrow(
    "no longer points",
  );
  expect(stop).not.toHaveBeenCalled();
  expect(existsSync(join(ours, "ready"))).toBe(true);
});

it("shows the plan while the monitors are stopped", async () => {
  const { from, tools } = host({
    run: () => Promise.reject(new MicrocephError("DEADLINE_EXCEEDED", "late")),
  });
  expect(await planMoves(tools.cluster, from, tools.signal)).toEqual([
    { daemon: "osd.1", owner: "microceph", obstacle: expect.stringContaining("do not respond") },
  ]);
});

it("has one job for each daemon", () => {
  const request = moveRequest.parse({ daemon: "osd.1" });
  const running = { id: "first", kind: moveJob.kind, state: "running", request };
  const daemon = {
    jobs: { list: () => [running], start: () => ({ id: "second" }) },
  } as unknown as NodeContext;
  const call = new Call(daemon, { deadlineMs: 1, signal: new AbortController().signal });
  expect(startMove({ ...request }, call).id).toBe("first");
  expect(startMove({ ...request, daemon: "mon.n1" }, call).id).toBe("second");
  expect(() => startMove({ ...request, back: true }, call)).toThrow("jobs cancel first");
});

describe("a monitor that is to stop while a daemon of another host moves", () => {
  async function waiting() {
    const server = createServer((socket) => socket.destroy()).listen(0, "127.0.0.1");
    onTestFinished(() => void server.close());
    await once(server, "listening");
    const addresses = [{ address: `127.0.0.1:${(server.address() as AddressInfo).port}` }];
    const quorum = ["n1", "n2", "n3"];
    const monMap = { monitors: quorum.map((name) => ({ name, addresses })) };
    const { tools, elsewhere, next, entries } = host({ quorumStatus: async () => ({ quorum, monMap }) });
    elsewhere.push({
      id: "other",
      kind: moveJob.kind,
      state: "running",
      step: "stopping",
      createdAt: "2026-01-01T00:00:00.000Z",
    });
    const stopAfter = (meanwhile: () => unknown): Promise<void> => {
      next.mockImplementation(() => {
        elsewhere.pop();
        meanwhile();
      });
      return untilSpare({ type: "mon", id: "n1", name: "mon.n1" } as Mover, tools);
    };
    return { stopAfter, server, entries };
  }

  it("waits for the end of that move", async () => {
    const ended = vi.fn();
    await (await waiting()).stopAfter(ended);
    expect(ended).toHaveBeenCalledOnce();
  });

  it("does not count on stopped monitors that Ceph still has in quorum", async () => {
    const { stopAfter, server } = await waiting();
    await expect(stopAfter(() => server.close())).rejects.toThrow("no quorum without mon.n1");
  });

  it("stays where Ceph was taken over meanwhile", async () => {
    const { stopAfter, entries } = await waiting();
    await expect(stopAfter(() => entries.push({ kind: kinds.takeOver, state: "done" }))).rejects.toThrow(
      "only after `cluster adopt` and before",
    );
  });
});
