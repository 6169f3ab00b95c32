import { mkdtempSync, rmSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it } from "vitest";
import { GroupMembership, type JoinedGroups, readJoinedGroups } from "#discovery/group-membership.ts";

function read(files: Readonly<Record<string, string>>): JoinedGroups | null {
  const directory = mkdtempSync(join(tmpdir(), "groups-"));
  for (const [name, text] of Object.entries(files)) writeFileSync(join(directory, name), text);
  const groups = readJoinedGroups(directory);
  rmSync(directory, { recursive: true });
  return groups;
}

const igmp = (index: number, group = "FB0000E0"): string =>
  [
    "Idx\tDevice    : Count Querier\tGroup    Users Timer\tReporter",
    "1\tlo        :     1      V3",
    "\t\t\t\tFB0000E0     1 0:00000000\t\t0",
    `${index}\tenp0s31f6.100:     2      V3`,
    "\t\t\t\t010000E0     1 0:00000000\t\t0",
    `\t\t\t\t${group}     1 0:00000000\t\t0\n`,
  ].join("\n");

it.each(["enp0s31f6.100", "enp0s31f6.100:1"])(
  "notices that %s has a new index or has left the group",
  (name) => {
    const membership = new GroupMembership(name, "224.0.0.251", read({ igmp: igmp(4) }));
    const tables = [igmp(4), igmp(5), igmp(4, "6A0000E0")];
    expect(tables.map((table) => membership.isLost(read({ igmp: table })))).toEqual([false, true, true]);
  },
);

it("notices a new index in IPv6", () => {
  const at = (index: number): JoinedGroups | null =>
    read({
      igmp: igmp(4),
      igmp6: `${index}    br0             ff0200000000000000000000000000fb     1 00000004 0\n`,
    });
  const membership = new GroupMembership("br0", "ff02::fb", at(2));
  expect([membership.isLost(at(2)), membership.isLost(at(3))]).toEqual([false, true]);
});

it("keeps the socket if the kernel's tables cannot be read", () => {
  const joined = read({ igmp: igmp(4) });
  expect(new GroupMembership("enp0s31f6.100", "224.0.0.251", joined).isLost(read({}))).toBe(false);
  expect(new GroupMembership("enp0s31f6.100", "224.0.0.251", read({})).isLost(joined)).toBe(false);
});
