import { expect, it } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { untilServed } from "#control/services/cephfs-sessions.ts";

it.each(["own", "all"] as const)(
  "waits for a metadata server that the map lists as active, but that answers after a restart (%s)",
  async (scope) => {
    // After all hosts have lost power, the first map still shows the server's previous run.
    const states = ["active", "replay", "replay", "active"];
    const ceph = {
      mdsStat: async () => {
        const isReplaying = states.shift() === "replay";
        const [takingOver, unserved] = isReplaying ? [["n2"], ["home"]] : [[], []];
        return { active: ["n2"], waiting: [], takingOver, unserved };
      },
      run: async () => [],
    } as unknown as CephCommands;
    const fileSystems = async () => new Set(["home"]);
    await untilServed(() => ceph, "nfs.shares.0", scope, fileSystems, { deadlineMs: 10_000, intervalMs: 1 });
    expect(states).toEqual([]);
  },
);
