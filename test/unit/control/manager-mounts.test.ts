import { expect, it } from "vitest";
import type { CephCommands } from "../../../src/ceph/command/commands.ts";
import { evictFormerManager } from "../../../src/control/manager-mounts.ts";
import { MicrocephError } from "../../../src/errors/microceph-error.ts";
import { handle } from "../../../src/ids/ids.ts";

it("evicts only the mounts of the manager's former run, once a metadata server waits for them", async () => {
  const sessions = [
    { entity_id: "n1", pid: "70" },
    { entity_id: "n1", pid: "71" },
    { entity_id: "n1" },
    { entity_id: "admin", pid: "70" },
  ].map((client_metadata, id) => ({ id, client_metadata }));
  // No quorum; the map from before the outage; a takeover; no file system any more.
  const stats = [
    undefined,
    { fileSystems: ["home"], waiting: [] },
    { fileSystems: ["home"], waiting: ["n2"] },
    { fileSystems: [], waiting: [] },
  ];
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
  await evictFormerManager(handle("n1"), { ceph: () => ceph, pid: async () => 71, signal, lookMs: 0 });
  expect(evicted).toEqual(["tell mds.n2 client evict id=0"]);
});
