import { expect, it } from "vitest";
import { obstacleToRelease } from "#features/lifecycle/host-rollback/held-osds.ts";
import { fsid, osdId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";

interface Cluster {
  readonly up: readonly number[];
  /** What the manager reports of the only placement group. */
  readonly reported: { readonly state: string; readonly acting: number[] };
  /** Its acting set in the OSD map. */
  readonly mapped: number[];
}

/** osd.1 is on the rolled-back host, and osd.2 has the newest data. */
function obstacle({ up, reported, mapped }: Cluster, commands: string[] = []): Promise<string | null> {
  const osds = [1, 2].map((id) => ({
    id: osdId(id),
    uuid: "",
    up: up.includes(id),
    in: true,
    destroyed: false,
  }));
  const map = { epoch: 80, fsid: fsid("530e74af-3df9-4fd0-89f6-7666e9489d19"), osds, flags: [] };
  return obstacleToRelease(
    {
      osdDump: async () => ({ ...map, fullRatio: 0.95 }),
      osdStat: async () => ({ epoch: 80 }),
      run: async (words): Promise<Json> => {
        commands.push(words.join(" "));
        return words[1] === "map" ? { acting: mapped } : { pg_stats: [{ pgid: "1.0", ...reported }] };
      },
    },
    { held: [1], elsewhere: [2] },
    {},
  );
}

const unknown = { state: "unknown", acting: [] };

it.each<[string, Cluster, string | null]>([
  ["the other OSD is down", { up: [], reported: unknown, mapped: [] }, "osd.2 to come up"],
  ["a group is not reported yet", { up: [2], reported: unknown, mapped: [2] }, "placement group 1.0 to peer"],
  [
    "a group is peering",
    { up: [2], reported: { state: "peering", acting: [2] }, mapped: [2] },
    "placement group 1.0 to peer",
  ],
  [
    "a report is outdated",
    { up: [2], reported: { state: "active+clean", acting: [1, 2] }, mapped: [2] },
    "placement group 1.0 to peer",
  ],
  [
    "a group is active elsewhere",
    { up: [2], reported: { state: "active+undersized", acting: [2] }, mapped: [2] },
    null,
  ],
  ["a group needs the held OSD", { up: [2], reported: { state: "down", acting: [2] }, mapped: [2] }, null],
  ["a group has no other replica", { up: [2], reported: unknown, mapped: [] }, null],
])("finds what the held OSDs wait for when %s", async (_, cluster, expected) => {
  expect(await obstacle(cluster)).toBe(expected);
});

it("marks a held OSD down that the rebuilt map lists as up", async () => {
  const commands: string[] = [];
  expect(await obstacle({ up: [1, 2], reported: unknown, mapped: [1, 2] }, commands)).not.toBe(null);
  expect(commands).toEqual(["osd down 1"]);
});
