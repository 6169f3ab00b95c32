import { expect, it } from "vitest";
import { clusterSshKey } from "#features/protection/backup/targets/ssh-key.ts";
import { BackupTurns } from "#features/protection/backup/turns.ts";

it("shows one key on all members that create it at the same moment, also if one of them fails", async () => {
  const ids = ["a-earlier-version", "b", "c", "d"];
  const turns = new Map(ids.map((id) => [id, new BackupTurns()]));
  let stored: string | undefined;
  let writes = 0;
  const ceph = {
    secret: async () => stored,
    // Each write arrives after the previous writer has read its own key back.
    setSecret: async (_: string, value: string) => {
      writes += 1;
      await new Promise((resolve) => setTimeout(resolve, 10 * writes));
      stored = value;
    },
  };
  const keyOn = async (self: string): Promise<string> => {
    const cluster = {
      self,
      document: { view: () => ({ labels: {}, nodes: {} }) },
      journal: { members: () => new Map(ids.map((id) => [id, { name: id }])) },
      presence: { stateOf: () => "alive" },
      forward: async (peer: string) => {
        if (peer === ids[0]) throw new Error("no such route");
        return { body: { type: "sync", metadata: { public_key: await keyOn(peer) } } };
      },
    };
    const call = { cluster, ceph, daemon: { resident: () => turns.get(self) } };
    return (await clusterSshKey(call as never, async () => ({ private: self, public: self }))).public;
  };
  expect(await Promise.all(["d", "c", "b"].map(keyOn))).toEqual(["b", "b", "b"]);
});
