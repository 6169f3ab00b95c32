import { expect, it } from "vitest";
import { kinds } from "#control/decisions.ts";
import { changesLayout, wasVacated } from "#features/storage/disks/replacing/repeated-replacement.ts";

const plain = { encrypted: false, wal: null, db: null };
const noOptions = { encrypt: false, withoutEncryption: false, withoutDb: false };

it.each([
  [{}, {}, false],
  [{}, { encrypt: true }, true],
  [{}, { withoutEncryption: true, withoutDb: true }, false],
  [{ encrypted: true }, {}, false],
  [{ encrypted: true }, { encrypt: true }, false],
  [{ encrypted: true }, { withoutEncryption: true }, true],
  [{ encrypted: true, db: "/dev/sdc", unencrypted: ["db"] }, {}, true],
  [{ db: "/dev/sdc" }, {}, false],
  [{ db: "/dev/sdc" }, { withoutDb: true }, true],
  [{ wal: "/dev/sdc" }, { withoutDb: true }, true],
] as const)("the OSD %j gets another layout from the options %j: %s", (osd, options, expected) => {
  expect(changesLayout({ ...plain, ...osd }, { ...noOptions, ...options })).toBe(expected);
});

const uuid = "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee";
const purge = (osd: number, keepId: boolean, state: "done" | "abandoned" = "done") => ({
  kind: kinds.osdPurge,
  state,
  body: { osd, uuid, host: null, ...(keepId && { keepId }) },
});

it.each([
  ["was replaced", [purge(3, true), purge(4, false)], true],
  ["was not the one that was replaced", [purge(4, true)], false],
  ["was kept after all", [purge(3, true, "abandoned")], false],
  ["was removed after its replacement", [purge(3, true), purge(3, false)], false],
])("the journal shows that an OSD %s", (_, entries, expected) => {
  expect(wasVacated(entries, 3)).toBe(expected);
});
