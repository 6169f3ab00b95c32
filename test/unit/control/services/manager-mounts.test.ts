import { expect, it } from "vitest";
import type { CephCommands } from "../../../../src/ceph/command/commands.ts";
import {
  evictFormerManager,
  evictRestartedManager,
} from "../../../../src/control/services/manager-mounts.ts";
import { MicrocephError } from "../../../../src/errors/microceph-error.ts";
import { handle } from "../../../../src/ids/ids.ts";

/** Ceph with sessions of two runs of n1's manager and of others; `stats`: what it says of its metadata servers, in turn. */
function cephWith(stats: (object | undefined)[]) {
  const sessions = [
    { entity_id: "n1", pid: "70" },
    { entity_id: "n1", pid: "71" },
    { entity_id: "n1" },
    { entity_id: "admin", pid: "70" },
  ].map((client_metadata, id) => ({ id, client_metadata }));
  const evicted: string[] = [];
  const ceph = {
    mdsStat: async () => stats.shift() ?? Promise.reject(new MicrocephError("CEPH_UNREACHABLE", "no quorum")),
    run: async (words: readonly string[]) => {
      if (words[0] === "auth")
        throw new MicrocephError("CEPH_REFUSED", "none", { data: { errno: "ENOENT" } });
      if (words.includes("evict")) evicted.push(words.join(" "));
      return sessions;
    },
  } as unknown as CephCommands;
  const { signal } = new AbortController();
  return { evicted, deps: { ceph: () => ceph, pid: async () => 71, signal, pollIntervalMs: 0 } };
}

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

it("evicts them at once after a restart, before anybody waits for them", async () => {
  const { evicted, deps } = cephWith([{ active: ["n3"], waiting: [] }]);
  await evictRestartedManager(handle("n1"), deps);
  expect(evicted).toEqual(["tell mds.n3 client evict id=0"]);
});
