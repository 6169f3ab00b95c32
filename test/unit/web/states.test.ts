import { expect, it } from "vitest";
import type { Outlook } from "#api/contract/outlook.ts";
import { kinds } from "#control/decisions.ts";
import { rollingKinds } from "#features/cluster/restarts/rolling-kinds.ts";
import { diskHealthOf } from "#features/monitoring/incidents/current.ts";
import type { DiskFacts } from "#features/monitoring/incidents/facts.ts";
import { mountPointOf } from "#features/protection/backup/disks/disk-mounts.ts";
import { permitKind } from "#state/journal/types.ts";
import { backupPlace } from "#web/model/backup-place.ts";
import { diskState } from "#web/model/disk-state.ts";
import { lossObstacle, remainingNodesText } from "#web/model/node-loss.ts";
import { predictionOf } from "#web/model/outlook.ts";
import { s3Endpoints } from "#web/model/s3-endpoints.ts";
import { isOwnWork, withoutSubtasks } from "#web/model/update-jobs.ts";
import { healthyStatus } from "../api/stub-operations.ts";

const device = { role: "data", name: "sdb", model: "Model 4000", serial: "S123", bytes: 4e12 } as const;
const working: DiskFacts = {
  osd: 3,
  node: "n1",
  path: "/dev/sdb",
  process: "running",
  member: "id-n1",
  fault: null,
  reason: null,
  map: { up: true, in: true },
  downSince: null,
  leaving: false,
  devices: [device],
  damagedGroups: [],
};
const present = new Set(["id-n1"]);

it.each<[string, Partial<DiskFacts>, boolean, string[]]>([
  ["Working", {}, true, []],
  ["Unknown", {}, false, []],
  ["Working, health unknown", { devices: [{ ...device, hasSmart: false }] }, true, []],
  ["Offline", { process: "waiting" }, true, []],
  ["Being added", { process: "starting", map: null }, true, ["n1"]],
  ["Failing", { devices: [{ ...device, signs: ["SMART reports that the disk is failing."] }] }, true, []],
])("calls a disk %s", (word, change, isCephAnswering, addingOn) => {
  const disk = diskHealthOf({ ...working, ...change }, present, isCephAnswering);
  expect(disk.devices[0]).toMatchObject({ model: "Model 4000", serial: "S123" });
  expect(diskState(disk, [], addingOn)[0]).toBe(word);
});

const pool: Outlook["pools"][number] = {
  pool: "data",
  unmappable: 0,
  below_min_size: 0,
  tolerates: { osds: 1, hosts: 1 },
  fullest: null,
  writable_bytes: 0,
  moved_bytes: 0,
};

it.each<[string, string, Partial<typeof pool>]>([
  ["ok", "1 node can fail", {}],
  ["ok", "1 disk can fail", { tolerates: { osds: 1, hosts: 0 } }],
  ["warning", "fewer copies, but one more failure", { unmappable: 4, tolerates: { osds: 0, hosts: 0 } }],
  ["error", "does not fit", { fullest: { osd: 1, fill: 1.2 } }],
  ["error", "cannot be read", { below_min_size: 1 }],
])("summarises a plan by its worst pool: %s, %s", (tone, words, change) => {
  expect(predictionOf({ pools: [pool, { ...pool, ...change }] })).toEqual({
    tone,
    text: expect.stringContaining(words),
  });
});

it("lists the S3 endpoint of a lost node last, and marks it", () => {
  const members = healthyStatus().members.map((one) =>
    one.name === "n1" ? { ...one, presence: "failed" as const } : one,
  );
  const nodes = ["n1", "n2"].map((node) => ({ node, url: `http://${node}`, state: "placed" as const }));
  expect(s3Endpoints(["http://n1", "http://n2"], { nodes }, { members, incidents: [] })).toEqual([
    { url: "http://n2", node: "n2", isUp: true },
    { url: "http://n1", node: "n1", isUp: false },
  ]);
});

it("gives up a lost node's disks only while all data is known to be available without them", () => {
  const states = ["safe", "reduced", "blocked", "damaged", "unknown"] as const;
  expect(states.filter((state) => lossObstacle(1, [{ data: { state, text: "" } }]) === null)).toEqual([
    "safe",
    "reduced",
  ]);
  expect(lossObstacle(1, [])).not.toBeNull();
  expect(lossObstacle(0, [])).toBeNull();
});

it("warns that two nodes depend on one of them, and does not promise the opposite for their data", () => {
  const nodes = ["n1", "n2", "n3"].map((name) => ({ name, presence: "alive" as const }));
  expect(remainingNodesText(nodes)).toBe("Afterwards, the cluster has 3 nodes.");
  expect(remainingNodesText(nodes.slice(1))).toMatch(/has 2 nodes\. .*the failure of one node can make/);
  expect(remainingNodesText([...nodes, { name: "n4", presence: "failed" }])).toContain(
    "n4 cannot be reached",
  );
  expect(predictionOf({ pools: [pool] }, true)?.text).toContain("1 disk can fail");
});

it("lists a download once", () => {
  const [update, download] = [{ kind: "update.run" }, { kind: "update-fetch" }];
  expect(withoutSubtasks([update, download])).toEqual([update]);
  expect(withoutSubtasks([download])).toEqual([download]);
});

it("lists a backup once, and no job or permit that belongs to a step of an update", () => {
  const [backup, relay] = [{ kind: "backup.run" }, { kind: "backup.relay" }];
  expect([withoutSubtasks([relay, backup]), withoutSubtasks([relay])]).toEqual([[backup], [relay]]);
  expect(withoutSubtasks([{ kind: rollingKinds.update }, { kind: "daemon.try" }])).toEqual([]);
  const decisions = [{ kind: permitKind }, { kind: kinds.turn }, { kind: kinds.monitor }];
  expect(decisions.filter(isOwnWork)).toEqual([{ kind: kinds.monitor }]);
});

it("names a backup disk instead of its path", () => {
  const target = { kind: "directory", url: `${mountPointOf("0a1b")}/backup`, node: "n1" } as const;
  const disk = { url: target.url, type: "usb", model: "Elements", size_bytes: 4e12 };
  expect(backupPlace(target, [disk])).toMatch(/^USB disk Elements \(.*B\) on n1$/);
  expect(backupPlace(target, [{ ...disk, url: undefined }])).toBe("A backup disk of n1");
  expect(backupPlace({ ...target, url: "/mnt/usb" }, [disk])).toBe("/mnt/usb on n1");
});
