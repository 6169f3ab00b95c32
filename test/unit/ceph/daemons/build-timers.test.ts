import { Buffer } from "node:buffer";
import { mkdtemp, rm } from "node:fs/promises";
import { createServer, type Server } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { afterEach, beforeEach, describe, expect, it, vi } from "vitest";
import type { CephPaths } from "#ceph/config/ceph-paths.ts";
import { BuildPhase, restoreTimers, useBootTimers, useBuildTimers } from "#ceph/daemons/build-timers.ts";
import { waitOsdUp } from "#ceph/daemons/osd/osd.ts";
import { osdId } from "#ids/ids.ts";

let folder: string;
let server: Server | undefined;
/** What the daemon has in the layer that nothing stores. */
let set: Map<string, string>;
/** What it has read in its configuration file. */
let ofFile: Map<string, string>;
/** What an OSD says of its state. */
let state: () => string;
/** What a monitor says of itself, and its timer at each election that it was told to call. */
let standing: { rank: number; state: string; monmap?: object };
let elections: (string | undefined)[];
const mons = ["n1", "n2", "n3"].map((name, rank) => ({
  ...{ rank, name },
  public_addrs: { addrvec: [{ type: "v2", addr: `192.0.2.${rank + 1}:3300`, nonce: 0 }] },
}));
const monmap = { epoch: 3, fsid: "00000000-0000-4000-8000-000000000000", created: "", mons };
const paths = { adminSocket: (type: string, id: string) => join(folder, `${type}.${id}`) } as CephPaths;

async function daemon(name: string): Promise<void> {
  server = createServer((socket) => {
    socket.on("error", () => undefined);
    socket.once("data", (chunk) => {
      const request = JSON.parse(chunk.toString().slice(0, -1));
      if (request.prefix === "config set") set.set(request.var, request.val[0]);
      if (request.prefix === "config unset") set.delete(request.var);
      if (request.prefix === "quorum enter") elections.push(set.get("mon_election_timeout"));
      const value = set.get(request.var) ?? ofFile.get(request.var) ?? "2.000000";
      const answers: Record<string, () => object> = {
        "config get": () => ({ [request.var]: value }),
        mon_status: () => ({
          name: `n${standing.rank + 1}`,
          election_epoch: 3,
          quorum: [],
          monmap,
          ...standing,
        }),
        status: () => ({ state: state() }),
      };
      const answer = answers[request.prefix]?.() ?? { success: "" };
      const body = Buffer.from(JSON.stringify(answer));
      const length = Buffer.alloc(4);
      length.writeUInt32BE(body.length);
      socket.end(Buffer.concat([length, body]));
    });
  });
  await new Promise<void>((ready) => server?.listen(join(folder, name), ready));
}

beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), "pace-"));
  set = new Map();
  ofFile = new Map();
  state = () => "active";
  elections = [];
});
afterEach(async () => {
  vi.useRealTimers();
  server?.close();
  server = undefined;
  await rm(folder, { recursive: true });
});

describe("timers after a boot", () => {
  it.each([
    ["rank 0 calls an election again that began with the usual timer", 0, "electing", "1", ["1"]],
    ["rank 0 leaves a quorum alone", 0, "leader", "1", []],
    ["a peon keeps its timer, which must not fire before the leader's", 1, "electing", undefined, []],
  ])("%s", async (_, rank, now, timer, called) => {
    standing = { rank, state: now };
    await daemon("mon.n1");
    await useBootTimers(paths, "n1", { deadlineMs: 10_000, listens: async () => true });
    expect([set.get("mon_election_timeout"), elections]).toEqual([timer, called]);
    expect(set.get("paxos_propose_interval")).toBe("0.02");
    await restoreTimers(paths, "mon", "n1");
    expect([...set]).toEqual([]);
  });

  it.each([
    ["rank 1 hurries one election without rank 0, and keeps no short timer", 1, [], ["1"]],
    ["rank 2 leaves that to rank 1", 2, ["192.0.2.2"], []],
  ])("%s", async (_, rank, living: string[], called) => {
    standing = { rank, state: "electing" };
    await daemon("mon.n1");
    await useBootTimers(paths, "n1", {
      deadlineMs: 10_000,
      listens: async ({ host }) => living.includes(host),
    });
    expect([set.get("mon_election_timeout"), elections]).toEqual([undefined, called]);
  });

  it("rank 0 keeps its timer where monitors elect by connectivity: it may be a peon", async () => {
    standing = { rank: 0, state: "electing", monmap: { ...monmap, election_strategy: 3 } };
    await daemon("mon.n1");
    await useBootTimers(paths, "n1", { deadlineMs: 10_000, listens: async () => true });
    expect([set.get("mon_election_timeout"), elections]).toEqual([undefined, []]);
  });

  it("rank 1 waits for the election to begin", async () => {
    let looks = 0;
    standing = {
      rank: 1,
      get state() {
        return ++looks > 5 ? "electing" : "probing";
      },
    };
    await daemon("mon.n1");
    await useBootTimers(paths, "n1", { deadlineMs: 10_000, intervalMs: 1, listens: async () => false });
    expect(elections).toEqual(["1"]);
  });

  it("rank 1 leaves a quorum alone that came about while it tried rank 0", async () => {
    standing = { rank: 1, state: "electing" };
    await daemon("mon.n1");
    const listens = async (): Promise<boolean> => {
      standing = { rank: 1, state: "peon" };
      return false;
    };
    await useBootTimers(paths, "n1", { deadlineMs: 10_000, listens });
    expect(elections).toEqual([]);
  });
});

describe("timers for the time of building", () => {
  it.each([
    ["mon", "paxos_propose_interval", "0.02"],
    ["mgr", "mgr_tick_period", "1"],
  ] as const)("are set in a %s and put back", async (type, name, value) => {
    await daemon(`${type}.n1`);
    expect(await useBuildTimers(paths, type, "n1")).toBe(true);
    expect(set.get(name)).toBe(value);
    expect(await restoreTimers(paths, type, "n1")).toBe(true);
    expect([...set]).toEqual([]);
  });

  it("are put back in a monitor that joined, whose file said to ask often", async () => {
    await daemon("mon.n1");
    ofFile.set("mon_probe_timeout", "0.100000");
    for (const _again of [1, 2]) {
      expect(await restoreTimers(paths, "mon", "n1")).toBe(true);
      expect([...set]).toEqual([["mon_probe_timeout", "2"]]);
    }
  });

  it("are set in an OSD until it is up, or is not waited for any more", async () => {
    await daemon("osd.3");
    const seen: (string | undefined)[] = [];
    state = () => (seen.push(set.get("bdev_aio_poll_ms")) > 2 ? "active" : "booting");
    await waitOsdUp({ paths }, osdId(3), { deadlineMs: 10_000, intervalMs: 1 });
    expect(seen).toEqual([undefined, "2", "2"]);
    expect([...set]).toEqual([]);

    state = () => "booting";
    await expect(waitOsdUp({ paths }, osdId(3), { deadlineMs: 20, intervalMs: 1 })).rejects.toMatchObject({
      code: "DEADLINE_EXCEEDED",
    });
    expect([...set]).toEqual([]);
  });

  it("are no matter where there is no such daemon", async () => {
    expect(await restoreTimers(paths, "mon", "n1")).toBe(false);
  });
});

describe("the end of the building", () => {
  it("comes when nothing was decided for a while, and again after the next decision", () => {
    vi.useFakeTimers();
    const slow = vi.fn(async () => undefined);
    const pace = new BuildPhase({
      quietMs: 1000,
      restoreTimers: slow,
      isFailingOver: () => false,
      onError: () => undefined,
    });
    pace.noteDecisions(1);
    vi.advanceTimersByTime(900);
    pace.noteDecisions(2);
    vi.advanceTimersByTime(900);
    expect(slow).not.toHaveBeenCalled();
    expect(pace.isOver).toBe(false);
    pace.noteDecisions(2);
    vi.advanceTimersByTime(100);
    expect(slow).toHaveBeenCalledTimes(1);
    expect(pace.isOver).toBe(true);
    vi.advanceTimersByTime(10_000);
    expect(slow).toHaveBeenCalledTimes(1);
    pace.noteDecisions(3);
    expect(pace.isOver).toBe(false);
    vi.advanceTimersByTime(1000);
    expect(slow).toHaveBeenCalledTimes(2);
    pace.noteDecisions(4);
    pace.stop();
    vi.advanceTimersByTime(1000);
    expect(slow).toHaveBeenCalledTimes(2);
  });

  it("is postponed while a failover needs the short timers", () => {
    vi.useFakeTimers();
    const slow = vi.fn(async () => undefined);
    const isFailingOver = vi.fn(() => true);
    new BuildPhase({
      quietMs: 1000,
      restoreTimers: slow,
      isFailingOver,
      onError: () => undefined,
    }).noteDecisions(1);
    vi.advanceTimersByTime(2500);
    expect(slow).not.toHaveBeenCalled();
    isFailingOver.mockReturnValue(false);
    vi.advanceTimersByTime(1000);
    expect(slow).toHaveBeenCalledTimes(1);
  });
});
