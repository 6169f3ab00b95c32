import { Buffer } from "node:buffer";
import { describe, expect, it } from "vitest";
import { describeLabel, parseBluestoreLabel } from "#ceph/disks/bluestore-label.ts";
import { bluestoreLabel } from "#test/support/store-marks.ts";

const uuid = "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee";
const fsid = "11111111-2222-4333-8444-555555555555";

const label = (part: string, meta: Record<string, string>, inner = uuid): Buffer =>
  bluestoreLabel(uuid, part, meta, inner);

const main = label("main", { bluefs: "1", ceph_fsid: fsid, osd_key: "c2VjcmV0", whoami: "7" });

describe("the label of BlueStore", () => {
  it("tells the OSD and its cluster, and nothing of its key", () => {
    const found = parseBluestoreLabel(main);
    expect(found).toEqual({ osdUuid: uuid, part: "main", cephFsid: fsid, osd: 7 });
    expect(found && describeLabel(found)).toBe(`osd.7 of the Ceph cluster ${fsid}`);
  });

  it.each([
    ["bluefs wal", `the WAL of the OSD with the uuid ${uuid}`],
    ["bluefs db", `the DB of the OSD with the uuid ${uuid}`],
    ["main", `the OSD with the uuid ${uuid}`],
  ])("of %s without more tells the uuid", (part, words) => {
    const found = parseBluestoreLabel(label(part, {}));
    expect(found && describeLabel(found)).toBe(words);
  });

  it("does not show what is no number and no uuid", () => {
    const odd = label("main", { ceph_fsid: "\x1b[31m", whoami: "7; rm" });
    expect(parseBluestoreLabel(odd)).toEqual({ osdUuid: uuid, part: "main", cephFsid: null, osd: null });
  });

  it.each([
    ["nothing", Buffer.alloc(4096)],
    ["an empty buffer", Buffer.alloc(0)],
    ["two uuids that differ", label("main", {}, fsid)],
    ["only its head", main.subarray(0, 62)],
    ["half of it", main.subarray(0, 150)],
    ["an odd name", label("\x1b[31m", {})],
  ])("is none with %s", (_what, bytes) => {
    expect(parseBluestoreLabel(bytes)).toBeUndefined();
  });

  it.each([0xff, 0x80, 0x01])(
    "damaged at any byte with 0x%x is read or is none, and never throws",
    (flip) => {
      for (let at = 0; at < 260; at += 1) {
        const damaged = Buffer.from(main);
        damaged[at] = (damaged[at] ?? 0) ^ flip;
        expect(() => parseBluestoreLabel(damaged), `byte ${at}`).not.toThrow();
      }
    },
  );
});
