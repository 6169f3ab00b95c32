import { expect, it } from "vitest";
import { checkCall } from "#features/admin/page-server/call-check.ts";
import { parseLocation } from "#features/lifecycle/share-import/location.ts";

const photos = { kind: "smb", host: "nas", port: 445, names: ["My Photos", "2020"] };
const volume = { kind: "ssh", host: "nas", port: 22, user: "me", names: ["volume1", "a b"], isInHome: false };

it.each([
  ["smb://NAS/My%20Photos/2020/", { ...photos, user: null }],
  ["SMB://me@nas/My Photos/2020", { ...photos, user: "me" }],
  [" \\\\nas\\My Photos\\2020 ", photos],
  ["//me@example.org@nas/My Photos/2020", { ...photos, user: "me@example.org" }],
  ["smb://[fd00::1]:4450/100%", { host: "fd00::1", port: 4450, names: ["100%"] }],
  ["\\\\nas\\a%20b", { names: ["a%20b"] }],
  ["ssh://me@nas/volume1/a%20b", volume],
  ["sftp://me@nas:22//volume1/a b", volume],
  ["sftp:me@nas:/volume1/a b", volume],
  ["me@nas:/volume1/a b", volume],
  ["me@nas:photos", { isInHome: true, names: ["photos"] }],
  ["ssh://me@nas/~/photos", { isInHome: true, names: ["photos"] }],
  ["/dev/disk/by-label/USB", { kind: "disk" }],
  ["/dev/shm/files", { kind: "directory" }],
  ["/mnt/a:b", { kind: "directory", path: "/mnt/a:b" }],
])("reads %s", (text, location) => expect(parseLocation(text)).toMatchObject(location));

it.each([
  "smb://me:hunter2@nas/a",
  "smb://me:hun/ter2@nas/a",
  "smb://nas",
  "ftp://nas/a",
  "ssh://-oX/a",
  "photos",
  "smb://nas/a/../b",
])("refuses %s without quoting it", (text) =>
  expect(() => parseLocation(text)).toThrow(/^the source (?!.*ter2)/),
);

it.each(["/etc", "/mnt/usb", "/dev/shm", "/dev/../etc", "/dev/shm/a", "loop,1G", " /etc"])(
  "does not let the page import %s",
  (from) => {
    const call = { name: "importShare", input: { name: "photos", from } };
    expect(() => checkCall(call, "administrator")).toThrow("not available from the web page");
    expect(checkCall({ ...call, input: { name: "photos", from: "/dev/sdb" } }, "administrator").name).toBe(
      call.name,
    );
  },
);
