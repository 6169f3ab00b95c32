import { expect, it } from "vitest";
import {
  refuseConflictingExports,
  refuseExposure,
  refuseSharedFileSystem,
} from "#features/access/shares/guards.ts";
import { shareToRemove } from "#features/access/shares/jobs.ts";
import { exportKey } from "#test/support/entry-keys.ts";
import { partialMember } from "#test/support/partial-member.ts";
import { sampleShare, servicesWith } from "./samples.ts";

const photos = sampleShare();
const writable = { id: 1, pseudo: "/x", fs: "shares", readOnly: false, squash: "none", clients: [] };

const exporting = (changes: object) => ({ [exportKey("/x")]: { ...writable, path: "/", ...changes } });

it.each(["/", "/volumes", photos.path, `${photos.path}/2026`])(
  "refuses a new share under or around an export of %s, and SMB as a second writer",
  (path) => {
    const restricted = exporting({ path, readOnly: true, clients: ["192.0.2.7"] });
    expect(() => refuseExposure(restricted, photos)).toThrow("could read the files of the share photos");
    expect(() =>
      refuseConflictingExports({ ...servicesWith(photos), ...exporting({ path }) }, photos),
    ).toThrow("the existing export /x");
  },
);

it.each([{ path: "/public" }, { fs: "home" }, { path: "/volumes/microceph-shares/photos-old" }])(
  "allows a new share beside the export %j",
  (changes) => {
    expect(() => refuseExposure(exporting(changes), photos)).not.toThrow();
  },
);

it("does not take over another export with the share's name", () => {
  const services = { [exportKey("/photos")]: { ...writable, pseudo: "/photos", path: "/photos" } };
  expect(() => refuseConflictingExports(services, sampleShare({ nfs: true }))).toThrow("already exists");
});

it("refuses NFS for a share whose export would contain another export", () => {
  const services = { [exportKey("/photos/old")]: { ...writable, pseudo: "/photos/old", path: "/old" } };
  expect(() => refuseConflictingExports(services, sampleShare({ nfs: true }))).toThrow("inside the other");
});

it("keeps a file system that holds a share", () => {
  expect(() => refuseSharedFileSystem(servicesWith(photos), "shares")).toThrow("photos");
  expect(() => refuseSharedFileSystem(servicesWith(photos), "home")).not.toThrow();
});

it("does not let a resumed removal delete a later share with the same name", () => {
  const cluster = partialMember({ document: { view: () => ({ services: servicesWith(photos) }) } });
  const removal = { name: "photos", fs: "shares", deleteFiles: true };
  expect(shareToRemove(cluster, { ...removal, createdAt: photos.createdAt })).toEqual(photos);
  for (const createdAt of ["2025-01-01T00:00:00.000Z", null])
    expect(() => shareToRemove(cluster, { ...removal, createdAt })).toThrow("was created again");
});
