import { expect, it } from "vitest";
import { deriveIncidents } from "#features/monitoring/incidents/derive.ts";
import { gib } from "#test/support/placement.ts";
import { all, type Change, check, disk, factsAfter, osdDown, osdExited, set } from "./scenario.ts";

const nearlyFull: Change = ({ snapshot, ...facts }) => {
  const osds = snapshot?.osds.map((osd) => ({ ...osd, usedBytes: 0.84 * osd.sizeBytes })) ?? [];
  return { ...facts, snapshot: snapshot && { ...snapshot, osds } };
};
const sdb = {
  role: "data",
  name: "sdb",
  model: "",
  serial: "",
  bytes: 10 * gib,
  signs: ["It fails."],
} as const;
const failing = disk(3, { devices: [sdb] });
const missing = osdExited(3, "/dev/sdb is missing");
const groupsDown = all(set({ groupStates: ["down"] }), check("PG_AVAILABILITY"));
const [released, addFirst] = ["microceph disk replace 3 PATH", "microceph disk replace 3 PATH --add-first"];

it.each<[string, Change, string | null]>([
  ["is failing", failing, addFirst],
  ["keeps crashing", disk(3, { devices: [sdb], fault: "failing-needed" }), addFirst],
  ["has left its bay", missing, addFirst],
  ["has left a nearly full host", all(missing, nearlyFull), "microceph disk replace 3 PATH --erase-first"],
  ["is dead", osdExited(3, "Unexpected IO error."), released],
  ["is failing in a nearly full host", all(failing, nearlyFull), released],
  ["is failing while another is down", all(failing, osdDown(2)), released],
  [
    "is failing, and has a DB device",
    disk(3, { devices: [sdb, { ...sdb, role: "db", signs: [] }] }),
    released,
  ],
  ["is being replaced", all(missing, disk(3, { leaving: true })), "microceph jobs list"],
  [
    "is needed again",
    all(missing, disk(3, { leaving: true }), osdDown(2), groupsDown),
    "microceph disk start 3",
  ],
  [
    "blocks groups that a kept disk has",
    all(missing, groupsDown, disk(2, { leaving: true })),
    "ceph osd lost 3 --yes-i-really-mean-it",
  ],
  ["blocks groups that no other disk has", all(missing, groupsDown), null],
  ["blocks groups while another may return", all(missing, osdDown(2, { leaving: true }), groupsDown), null],
])("the advice for a disk that %s", (_, change, command) => {
  const incidents = deriveIncidents(factsAfter(change));
  expect(incidents.find(({ id }) => id === "osd:3")?.action.command).toBe(command);
});
