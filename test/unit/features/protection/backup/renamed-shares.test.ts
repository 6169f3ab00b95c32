import { expect, it } from "vitest";
import type { Entry } from "#features/protection/backup/catalog.ts";
import type { RestoreSelection } from "#features/protection/backup/contract.ts";
import { assignCopies, originOf } from "#features/protection/backup/history.ts";
import { heldCopies } from "#features/protection/backup/saving/retention.ts";
import {
  originEntry,
  recordedOrigin,
  shareOfCopy,
  withFormerNames,
} from "#features/protection/backup/sources/identity.ts";
import { moveExclusions, refuseExcludedName } from "#features/protection/backup/targets/renamed-shares.ts";
import { defaultPlan, storeSettings, targetsIn } from "#features/protection/backup/targets/stored-targets.ts";
import type { Share } from "#features/storage/share-volumes/share-schema.ts";
import { withName } from "#features/storage/share-volumes/stored-shares.ts";
import type { Json } from "#ids/json.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";
import { sampleShare } from "../../access/shares/samples.ts";

const original = sampleShare();
const renamed = withName(original, "Family Photos");
const namesake = sampleShare({ id: "photos.2", path: "/volumes/microceph-shares/photos.2/0c" });
const services = { "share.photos": renamed, "share.photos.2": namesake };
const day = (number: number): string => `2026-03-0${number}T00:00:00.000Z`;
const copyOf = (settings: Share, at: string): Entry => ({
  ...{
    source: `share:${settings.name}`,
    sourceId: settings.path,
    definition: { kind: "share", settings },
    at,
  },
  ...{ snapshot: "00000000", path: "/files", bytes: 1, samples: [], removed: false },
});
const old = copyOf(original, day(1));

it("holds the copy from before the rename, and not a copy of the name's new bearer", () => {
  const copies = [copyOf(renamed, day(4)), copyOf(namesake, day(2)), old];
  expect(heldCopies(copies, { source: "share:Family Photos", shareId: "photos", before: day(3) })[0]).toBe(
    old,
  );
});

it("restores an older copy into the share that it was read from, by either name", () => {
  expect(shareOfCopy(services, old)).toEqual(renamed);
  const selection = partial<RestoreSelection>({ sources: ["share:Family Photos"] });
  expect(withFormerNames(services, selection, { entries: [old] }).sources).toEqual(["share:photos"]);
});

it("refuses a name that means another share in the last backup, unless that backup is named", () => {
  const select = (id?: string) =>
    withFormerNames(services, partial({ sources: ["share:photos"], ...(id && { id }) }), { entries: [old] });
  expect(() => select()).toThrow("has since been renamed to Family Photos");
  expect(select("0a1b2c3d").sources).toEqual(["share:photos"]);
});

it("lists a renamed share's last copy by its new name once another share has the former one", () => {
  const sources = [renamed, namesake].map(({ name, path }) => ({ source: `share:${name}`, sourceId: path }));
  const copies = assignCopies([old], sources, []);
  expect(copies).toMatchObject([{ source: "share:Family Photos", removed: false }]);
  expect(heldCopies(copies, { source: "share:Family Photos", shareId: "photos", before: day(3) })).toContain(
    copies[0],
  );
});

it("remembers that a renamed share was only partly restored", () => {
  const origin = { sourceId: "/new", partOf: original.path };
  expect(recordedOrigin({ [originEntry.keyOf("0")]: origin }, "share:Family Photos", "/new")).toEqual(origin);
  const part = { ...copyOf(renamed, day(2)), ...origin };
  expect(originOf(part, [part, old])).toBe(old);
});

function excluding(...exclude: string[]) {
  const stored: Record<string, Json> = { "share.photos": original };
  const cluster = partialMember({
    document: {
      view: () => ({ services: { ...stored } }),
      setService: (key, value) => Object.assign(stored, { [key]: value }),
    },
  });
  const target = {
    name: "usb",
    id: "0123456789ab",
    kind: "directory",
    url: "/mnt/usb",
    addedAt: day(1),
  } as const;
  storeSettings(cluster, { ...target, plan: { ...defaultPlan, exclude } });
  return cluster;
}

it.each([
  [["share:photos"], ["share:new"]],
  [["share:ph*"], ["share:ph*", "share:new"]],
  [["share:*"], ["share:*"]],
  [["share:other"], ["share:other"]],
])("turns the exclusions %j into %j", (before, after) => {
  const cluster = excluding(...before);
  for (const _ of ["first", "resumed"]) moveExclusions(cluster, "photos", "new");
  expect(targetsIn(cluster)[0]?.plan.exclude).toEqual(after);
});

it("refuses a name that would end the share's backups", () => {
  expect(() => refuseExcludedName(excluding("share:tmp*"), "photos", "tmp-photos")).toThrow(
    "no longer be backed up",
  );
  refuseExcludedName(excluding("share:*"), "photos", "tmp-photos");
});
