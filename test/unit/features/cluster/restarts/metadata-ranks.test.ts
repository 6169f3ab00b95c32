import { expect, it } from "vitest";
import type { CephCommands } from "#ceph/command/commands.ts";
import { severalRanks } from "#features/cluster/restarts/metadata-ranks.ts";

const one = { mdsmap: { fs_name: "files", max_mds: 1, flags: 18 } };

it.each([
  ["no file system", [], null],
  ["one active server", [one], null],
  ["two", [one, { mdsmap: { fs_name: "big", max_mds: 2 } }], "ceph fs set big max_mds 1"],
  [
    "one that another follows",
    [{ mdsmap: { ...one.mdsmap, flags: 50 } }],
    "ceph fs set files allow_standby_replay false",
  ],
])("of a cluster with %s", async (_what, filesystems, command) => {
  const ceph = { run: async () => ({ epoch: 7, filesystems }) } as unknown as CephCommands;
  const said = await severalRanks(ceph, {});
  if (command === null) expect(said).toBeNull();
  else expect(said).toContain(`: ${command}`);
});
