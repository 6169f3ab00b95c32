import { expect, expectTypeOf, it } from "vitest";
import type { DraftOf } from "#api/contract/endpoint.ts";
import { checkCall } from "#features/admin/page-server/call-check.ts";
import {
  confirmationOf,
  type PageCall,
  type PageInput,
  pageCalls,
} from "#features/admin/page-server/page-calls.ts";
import { type Endpoints, routes } from "#features/routes.ts";

const names = Object.keys(pageCalls) as PageCall[];
const refusedWith = (code: string): unknown => expect.objectContaining({ code });

it("fails the type check for a field that the route accepts and the page may not send", () => {
  type Unsafe = { osdid: number; bypass_safety_checks: true };
  expectTypeOf<Unsafe>().toExtend<Pick<DraftOf<Endpoints["removeDisk"]>, keyof Unsafe>>();
  expectTypeOf<Unsafe>().not.toExtend<PageInput<"removeDisk">>();
  expectTypeOf<Omit<Unsafe, "bypass_safety_checks">>().toExtend<PageInput<"removeDisk">>();
});

it.each([
  ["removeDisk", { osdid: 3 }, "remove disk 3"],
  ["replaceDisk", { osdid: 3, path: "/dev/sdb" }, "replace disk 3"],
  ["replaceDisk", { osdid: 3, path: "/dev/sdb", wipe: true }, "replace disk 3 and erase sdb"],
  ["replaceDisk", { osdid: 3, path: "/dev/sdb", without_db: true }, "replace disk 3"],
  ["addDisks", { path: ["/dev/sdb", "/dev/sdc"], wipe: true }, "erase sdb sdc"],
  ["addBackupDisk", { path: "/dev/sdb", wipe: true, disk_id: "3f9a1c2b" }, "erase 3f9a1c2b"],
  ["removeShare", { name: "photos" }, "remove photos"],
  ["removeShare", { name: "photos", delete_files: true, confirmed: true }, "delete photos"],
  ["removeS3Bucket", { bucket: "logs", purge_data: true }, "delete logs and its objects"],
  ["restoreSnapshot", { discard: ["Photos"], until: "2026-03-04T10:00:00Z" }, "delete changed files"],
  ["removeMember", { node: "n2", dead: true }, "remove n2"],
  ["shutDownCluster", {}, "shut down"],
  ["runUpdate", { reboot: "always", accept_downtime: true }, "accept downtime"],
  ["rebootCluster", { accept_downtime: true }, "accept downtime"],
])("accepts %s %j only with the phrase %j", (name, input, phrase) => {
  for (const confirm of [undefined, "", "yes", `${phrase}0`]) {
    expect(() => checkCall({ name, input, confirm }, "administrator"), confirm).toThrow(
      refusedWith("CONFIRMATION_NEEDED"),
    );
  }
  expect(checkCall({ name, input, confirm: phrase }, "administrator")).toMatchObject({ name, input });
  expect(() => checkCall({ name, input, confirm: phrase }, "viewer")).toThrow(
    refusedWith("PERMISSION_DENIED"),
  );
});

it("removes a member by its ID after the user has typed its name", () => {
  const input = { node: "12D3KooWD3eckifWpRn9wQpMG9R9hX3sD158z7EqHWmweQAJU5SA", dead: true };
  const check = (confirm: string) =>
    checkCall({ name: "removeMember", input, confirm }, "administrator", () => "n2");
  expect(check("remove n2").input).toEqual(input);
  expect(() => check("remove n3")).toThrow(refusedWith("CONFIRMATION_NEEDED"));
});

it("requires a confirmation for every route that removes or erases something", () => {
  const destructive = names.filter((name) => /^(remove|delete|wipe|replace|vacate|disconnect)/.test(name));
  // Removing a policy keeps its snapshots.
  expect(destructive.filter((name) => confirmationOf(name, {}) === null)).toEqual(["removeSnapshotPolicy"]);
});

it("gives a viewer only routes that read or plan", () => {
  const open = names.filter((name) => pageCalls[name].role === "viewer");
  expect(open.filter((name) => routes[name].method !== "GET" && !name.startsWith("plan"))).toEqual([]);
  expect(checkCall({ name: "status", input: {} }, "viewer").name).toBe("status");
  expect(() => checkCall({ name: "s3User", input: { user: "a" } }, "viewer")).toThrow(
    refusedWith("PERMISSION_DENIED"),
  );
});

it.each([
  ["addDisks", { path: ["/srv/disk.img"] }],
  ["addDisks", { path: ["/dev/sdb", "/dev/../srv/disk.img"] }],
  ["planDiskReplacement", { osdid: 1, path: "/srv/disk.img" }],
  ["removeDisk", { osdid: 1, bypass_safety_checks: true }],
  ["backup", { path: "/srv/backup", passphrase: "a long passphrase" }],
  ["addBackupDisk", { name: "usb", path: "/srv/disk.img" }],
  ["share", { name: ".." }],
  ["rollOutPackage", { path: "/srv/own.deb" }],
  ["runUpdate", { path: "/srv/own.deb" }],
  ["setUpdateSource", { source: "/srv/repository" }],
  ["setUpdatePolicy", { key: "AAAA" }],
  ["setUpdatePolicy", { source: "/srv/repository" }],
  ["setReplicas", { pools: ["*"], size: 2 }],
  ["setReplicas", { pools: ["*"], size: 2, only_raise: false }],
  ["setReplicas", { pools: ["*"], size: 1, only_raise: true, confirmed: true }],
  ["setBackupPassphrase", { name: "usb", passphrase: "a long passphrase" }],
  ["restoreBackup", { name: "usb", sources: [] }],
  ["restoreBackup", { name: "usb", sources: ["share:*"] }],
])("refuses %s %j even to an administrator", (name, input) => {
  expect(() => checkCall({ name, input }, "administrator")).toThrow(refusedWith("PERMISSION_DENIED"));
});

it("offers no route of updates that chooses a package or a key, or that only members call", () => {
  const offered = names.filter((name) => routes[name].path.startsWith("/1.0/update/"));
  expect(Object.fromEntries(offered.map((name) => [name, pageCalls[name].role]))).toEqual({
    hostState: "viewer",
    updateOffer: "viewer",
    rolloutStatus: "viewer",
    planRollout: "administrator",
    checkForUpdate: "administrator",
    offerPackage: "administrator",
    setUpdatePolicy: "administrator",
    runUpdate: "administrator",
    undoUpdate: "administrator",
    cancelRollout: "administrator",
  });
});

it.each([
  { name: "backupFiles", input: { name: "usb", snapshot: "0123abcd", path: "" } },
  { name: "findFiles", input: { text: "wedding" } },
  { name: "findSmbChanges", input: { text: "wedding" } },
])("answers $name, which names files, only for an administrator", (request) => {
  expect(checkCall(request, "administrator").name).toBe(request.name);
  expect(() => checkCall(request, "viewer")).toThrow(refusedWith("PERMISSION_DENIED"));
});

it.each(["/dev/disk/by-id/ata-Model_1.0-X", "loop,4G,1"])(
  "adds the disk %s without a confirmation",
  (path) => {
    expect(checkCall({ name: "addDisks", input: { path: [path] } }, "administrator").name).toBe("addDisks");
  },
);
