import { expect, it } from "vitest";
import { changesLayout } from "../../../../../src/features/storage/disks/repeated-replacement.ts";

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
