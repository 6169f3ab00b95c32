import { expect, it } from "vitest";
import type { CephCommands, MdsStat } from "#ceph/command/commands.ts";
import { evictFormerManager, evictRestartedManager } from "#control/services/manager-mounts.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { handle } from "#ids/ids.ts";

/** Ceph with sessions of two runs of n1's manager and of others; `stats`: what it says of its metadata servers, in turn. */
function cephWith(stats: (({ secondsLater?: number } & Partial<MdsStat>) | undefined)[]) {
  const sessions = [
    { entity_id: "n1", pid: "70" },
    { entity_id: "n1", pid: "71" },
    { entity_id: "n1" },
    { entity_id: "admin", pid: "70" },
  ].map((client_metadata, id) => ({ id, client_metadata }));
  const evicted: string[] = [];
  let now = 0;
  const ceph = {
    mdsStat: async () => {
      const stat = stats.shift();
      if (stat === undefined) throw new MicrocephError("CEPH_UNREACHABLE", "no quorum");
      const { secondsLater = 0, ...map } = stat;
      now += secondsLater * 1000;
      return { takingOver: [], ...map };
    },
    run: async (words: readonly string[]) => {
      if (words[0] === "auth")
        throw new MicrocephError("CEPH_REFUSED", "none", { data: { errno: "ENOENT" } });
      if (words.includes("evict")) evicted.push(words.join(" "));
      return sessions;
    },
  } as unknown as CephCommands;
  const { signal } = new AbortController();
  const deps = { ceph: () => ceph, pid: async () => 71, signal, pollIntervalMs: 0, now: () => now };
  return { evicted, deps };
}

const evictionsAfterGrace = [
  "tell mds.n2 client evict client_metadata.entity_id=n1 reconnecting=true",
  "tell mds.n2 client evict client_metadata.microceph=helper reconnecting=true",
];

it("evicts only the mounts of the manager's former run, once a metadata server waits for them", async () => {
  // No quorum; the map from before the outage; a takeover; no file system any more.
  const { evicted, deps } = cephWith([
    undefined,
    { fileSystems: ["home"], waiting: [] },
    { fileSystems: ["home"], waiting: ["n2"] },
    { fileSystems: [], waiting: [] },
  ]);
  await evictFormerManager(handle("n1"), deps);
  expect(evicted).toEqual(["tell mds.n2 client evict id=0"]);
});

it("evicts the sessions that do not reconnect, if no process ID identifies them", async () => {
  const waits = { fileSystems: ["home"], waiting: ["n2"] };
  const { evicted, deps } = cephWith([waits, { ...waits, secondsLater: 5 }, waits, { fileSystems: [] }]);
  await evictFormerManager(handle("n1"), { ...deps, pid: async () => null });
  expect(evicted).toEqual(evictionsAfterGrace);
});

it("gives the sessions on each metadata server their own time to reconnect", async () => {
  const waits = { fileSystems: ["home", "media"], waiting: ["n2"] };
  const both = { ...waits, waiting: ["n2", "n3"], secondsLater: 5 };
  const { evicted, deps } = cephWith([waits, both, { fileSystems: [] }]);
  await evictFormerManager(handle("n1"), { ...deps, pid: async () => null });
  expect(evicted).toEqual(evictionsAfterGrace);
});

it("keeps watching while a metadata server replays its journal for minutes", async () => {
  const replays = { fileSystems: ["home"], takingOver: ["n2"], waiting: [], secondsLater: 50 };
  const waits = { ...replays, waiting: ["n2"] };
  const { evicted, deps } = cephWith([replays, replays, replays, replays, waits, { fileSystems: [] }]);
  await evictFormerManager(handle("n1"), deps);
  expect(evicted).toEqual(["tell mds.n2 client evict id=0"]);
});

it("evicts them at once after a restart, before anybody waits for them", async () => {
  const { evicted, deps } = cephWith([{ active: ["n3"], waiting: [] }]);
  await evictRestartedManager(handle("n1"), deps);
  expect(evicted).toEqual(["tell mds.n3 client evict id=0"]);
});
