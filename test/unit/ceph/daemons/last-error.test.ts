import { describe, expect, it } from "vitest";
import { lastErrorIn } from "#ceph/daemons/last-error.ts";

describe("what a daemon complained of last", () => {
  const line = (text: string): string => `2026-11-22T10:00:00.000+0000 7f0012ab -1 ${text}\n`;
  it.each<[string, string | null]>([
    ["", null],
    ["starting osd.0\n", null],
    [line("restore: ERROR: restore process() returned error r=-16"), null],
    [
      `${line("bdev read error: (5) Input/output error")}${line("all went on")}`,
      "bdev read error: (5) Input/output error",
    ],
    [
      line(" ** ERROR: osd init failed: (5) Input/output error"),
      "ERROR: osd init failed: (5) Input/output error",
    ],
    [`${line("a first word")}${line("Falling back to public interface")}`, "a first word"],
  ])("of %j is %j", (log, complaint) => {
    expect(lastErrorIn(log)).toBe(complaint);
  });

  it.each([
    ["10:00:00", "failed to bind"],
    ["10:00:01", null],
  ])("since %s is %j", (time, complaint) => {
    expect(lastErrorIn(line("failed to bind"), Date.parse(`2026-11-22T${time}Z`))).toBe(complaint);
  });

  // As ceph-osd 20.2 writes it to its standard error, seen on damaged stores; the thread differs at each start.
  const end = [
    "2026-12-19T00:39:25.055+0000 7efc59cfc880 -1 osd.0 0 OSD:init: unable to mount object store",
    "2026-12-19T00:39:25.055+0000 7efc59cfc880 -1 \u001b[0;31m ** ERROR: osd init failed: (2) No such file or directory\u001b[0m",
  ];
  const foreign =
    "_read_multi_bdev_label label at 0x0 correct, but osd_uuid=bbbbbbbb-bbbb-4ccc-8ddd-eeeeeeeeeeee need=aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee";
  const unlabelled = "No valid bdev label found";
  const at = (seconds: string, text: string): string =>
    `2026-12-19T00:39:${seconds}+0000 7efc59cfc880 -1 ${text}`;

  it.each<[string, string, readonly string[]]>([
    ["another OSD's disk", foreign, [at("25.023", foreign), at("25.023", unlabelled), ...end]],
    [
      "a disk without a label",
      unlabelled,
      [at("24.735", "Falling back to public interface"), at("25.023", unlabelled), ...end],
    ],
    [
      "a disk that may not be opened",
      "bdev(0x563d2af7ac00 /x/block) open stat got: (1) Operation not permitted",
      [at("25.023", "bdev(0x563d2af7ac00 /x/block) open stat got: (1) Operation not permitted"), ...end],
    ],
    [
      "a store that is cut short",
      "FAILED ceph_assert(end <= bitset.size())",
      [
        at("20.235", "./src/os/bluestore/bluestore_common.h: In function 'void apply_for_bitset_range()'"),
        "./src/os/bluestore/bluestore_common.h: 29: FAILED ceph_assert(end <= bitset.size())",
        " 4: abort()",
        at("28.247", "*** Caught signal (Aborted) **"),
      ],
    ],
    [
      "damaged metadata",
      "terminate called after throwing an instance of 'ceph::buffer::v15_2_0::malformed_input'",
      [
        at("26.587", "Falling back to public interface"),
        "terminate called after throwing an instance of 'ceph::buffer::v15_2_0::malformed_input'",
        at("26.843", "*** Caught signal (Aborted) **"),
      ],
    ],
    [
      "another number, after a start that went well",
      "OSD id 0 != my id 1",
      [
        at(
          "01.787",
          "osd.1 16 set_numa_affinity unable to identify public interface '' numa node: (2) No such file",
        ),
        at("02.423", "received  signal: Terminated from /bin/sh supervise.sh"),
        at("20.823", `asok(0x55c558ab4000) AdminSocket: request '[{"prefix":"status"}]' not defined`),
        at("20.875", "OSD id 0 != my id 1"),
      ],
    ],
    [
      "something else than at an earlier start",
      unlabelled,
      [
        at("01.000", "bdev read error: (5) Input/output error"),
        ...end.map((line) => line.replace("25.", "02.")),
        at("25.023", unlabelled),
        ...end,
      ],
    ],
  ])("tells the cause and not what follows from it: %s", (_what, cause, lines) => {
    expect(lastErrorIn(`${lines.join("\n")}\n`)).toBe(cause);
  });
});

it("prefers the cause of a gateway's failed start to the lines that follow from it", () => {
  const lines = [
    "failed to bind address 0.0.0.0:8080: Address already in use",
    "ERROR: failed initializing frontend",
    "ERROR:  initialize frontend fail, r = 98",
  ];
  expect(
    lastErrorIn(lines.map((text) => `2026-11-22T10:00:00.000+0000 7fb8abd5a180 -1 ${text}`).join("\n")),
  ).toBe(lines[0]);
});
