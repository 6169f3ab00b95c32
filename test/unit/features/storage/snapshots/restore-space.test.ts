import { expect, it } from "vitest";
import { refuseShortage } from "../../../../../src/features/storage/snapshots/restoring/restore-space.ts";

const mib = 1024 ** 2;
const share = { kind: "share", name: "photos" } as const;
const overQuota = {
  limit: "quota",
  directory: ".",
  quota: 30 * mib,
  used: 20 * mib,
  needed: 20 * mib,
} as const;

it("names the figures of a quota, and the ways out", () => {
  expect(() => refuseShortage({ shortage: overQuota, extra: 20 * mib }, share, true)).toThrow(
    "the restore would exceed the quota of 30.00 MiB: 20.00 MiB are in use, and the restore would bring that to 40.00 MiB. " +
      "To continue, let the restore delete the 20.00 MiB of files that the snapshot lacks (--delete), " +
      "or raise the quota with `microceph share set photos --quota 40M`, or restore a smaller part",
  );
});

it("offers --delete only if the restore would then fit", () => {
  const withoutDelete = /To continue, (?!.*--delete)/;
  expect(() => refuseShortage({ shortage: overQuota, extra: 9 * mib }, share, true)).toThrow(withoutDelete);
  const shortage = { limit: "pool", pool: "data", free: 10 * mib, needed: 20 * mib } as const;
  const refuse = (): void => refuseShortage({ shortage, extra: 20 * mib }, share, true);
  expect(refuse).toThrow(
    "the restore needs about 20.00 MiB, but the pool data can store only 10.00 MiB more",
  );
  expect(refuse).toThrow(withoutDelete);
});

it("names the command that confirms a shorter time for the recycle bin", () => {
  expect(() => refuseShortage({ shortage: overQuota, extra: 0 }, share, true, 3 * 86_400)).toThrow(
    "`microceph share set photos --recycle-bin 3d --yes`",
  );
});

it("says that the files can be in the recycle bin", () => {
  const shortage = { ...overQuota, recycled: 20 * mib };
  expect(() => refuseShortage({ shortage, extra: 0 }, share, true)).toThrow(
    /recycle bin .about 20.00 MiB.*"MicroCeph Recycle Bin", move them back/,
  );
});
