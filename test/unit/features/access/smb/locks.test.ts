import { expect, it } from "vitest";
import { survivesHandover, writtenFilesIn } from "#features/access/smb/locks.ts";

const shares = [
  { path: "/volumes/Büro Daten", timeMachine: false },
  { path: "/volumes/Mac", timeMachine: true },
];

it.each<[string, string, string[], boolean]>([
  ["a writer with a full lease", "/volumes/Büro Daten", ["RWH"], false],
  ["a writer without a write lease", "/volumes/Büro Daten", ["RH"], true],
  ["a writer without a handle lease", "/volumes/Büro Daten", ["RW"], true],
  ["a file with two handles", "/volumes/Büro Daten", ["RWH", "RWH"], true],
  ["Time Machine with a full lease", "/volumes/Mac", ["RWH"], true],
])("a planned move meets %s", (_, service_path, leases, isEndangered) => {
  const opens = leases.map((lease) => ({
    access_mask: { WRITE_DATA: true, APPEND_DATA: false },
    caching: { WRITE: lease.includes("W"), HANDLE: lease.includes("H") },
  }));
  const locks = { open_files: { one: { service_path, filename: "Crème.accdb", opens: { ...opens } } } };
  const endangered = writtenFilesIn(locks, (file) => survivesHandover(file, shares));
  expect(endangered).toEqual(isEndangered ? [{ directory: service_path, file: "Crème.accdb" }] : []);
});

it("counts a writer with a full lease as endangered if its file is to be deleted on closing", () => {
  const open = {
    access_mask: { WRITE_DATA: true, APPEND_DATA: false },
    caching: { WRITE: true, HANDLE: true },
  };
  const file = { service_path: "/volumes/Büro Daten", filename: "Crème.tmp", num_pending_deletes: 1 };
  const locks = { open_files: { one: { ...file, opens: { open } } } };
  expect(writtenFilesIn(locks, (one) => survivesHandover(one, shares))).toMatchObject([
    { file: "Crème.tmp" },
  ]);
});
