import { expect, it } from "vitest";
import { type AbsentMember, returnedMembers } from "#features/cluster/shutdown/member-return.ts";

const members: AbsentMember[] = [
  { handle: "back", returned: true, alive: true, osdsUp: true },
  { handle: "slow-disk", returned: true, alive: true, osdsUp: false },
  { handle: "off", returned: false, alive: false, osdsUp: false },
  { handle: "stopping", returned: false, alive: true, osdsUp: true },
];

it("waits for hosts and disks that are still starting", () => {
  expect(returnedMembers(members, 29 * 60_000)).toEqual(["back"]);
});

it("lets Ceph heal after half an hour, but not around a running member that was shut down on purpose", () => {
  expect(returnedMembers(members, 30 * 60_000)).toEqual(["back", "slow-disk", "off"]);
});
