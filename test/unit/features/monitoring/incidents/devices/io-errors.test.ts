import { expect, it } from "vitest";
import { ioErrorsIn } from "#features/monitoring/incidents/devices/io-errors.ts";
import { withIoErrors, withSigns } from "#features/monitoring/incidents/devices/signs.ts";

const line = (second: number, file: string, text: string): string =>
  `2026-11-22T10:00:0${second}.000+0000 7f45fd3d46c0 -1 bdev(0x55a87d1bc000 /var/lib/microceph/data/osd/ceph-1/${file}) ${text}`;
const failed = "_aio_thread got r=-5 ((5) Input/output error)";
const log = [
  line(1, "block", failed),
  line(2, "block", "open open got: (13) Permission denied"),
  line(3, "block.db", "_sync_write pwritev error: (5) Input/output error"),
  line(4, "block", "_aio_thread got r=-61 ((61) No data available)"),
  `   -12> ${line(1, "block", failed)}`,
].join("\n");
const record = { role: "data", name: "sdb", model: "", serial: "", led: null, bytes: 1 } as const;

it("finds the errors of each device, but not their repetition in a crash dump", () => {
  expect(ioErrorsIn(log).map(({ role }) => role)).toEqual(["data", "db", "data"]);
});

it("counts an error once although the log is read again, and forgets it after a day", () => {
  const counted = withIoErrors(withIoErrors(record, ioErrorsIn(log)), ioErrorsIn(log));
  expect(counted.ioErrors?.count).toBe(2);
  expect(withSigns(counted, Date.parse("2026-11-23T09:00:00Z")).signs).toEqual([
    expect.stringContaining("repeated I/O or checksum errors"),
  ]);
  expect(withSigns(counted, Date.parse("2026-11-23T11:00:00Z")).signs).toEqual([]);
});

it("publishes the same sign while the errors continue", () => {
  const signs = (count: number) => withSigns({ ...record, ioErrors: { count, lastAt: 0 } }, 0).signs;
  expect(signs(5000)).toEqual(signs(2));
});

it("counts a checksum error against the data disk, unless the next attempt succeeds", () => {
  const logged = `2026-11-22T10:00:00.904+0000 7f6c94bd26c0 -1 bluestore(/var/lib/microceph/data/osd/ceph-1) _verify_csum bad crc32c/0x1000 checksum at blob offset 0x0, got 0x9b56d8e1, expected 0x6925bd75, device location [0x5f1000~1000], logical extent 0x0~1000, object #2:0ea7bea6:::100000005e3.00000000:head#`;
  const errors = ioErrorsIn(`${logged}\n${logged}\n${line(1, "block.db", failed)}\n   -12> ${logged}`);
  expect(errors.map(({ role }) => role)).toEqual(["data", "db"]);
  expect(ioErrorsIn(`${logged}\n${logged.replace("0x5f1000", "0x7000")}`)).toEqual([]);
});
