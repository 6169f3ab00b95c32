// Each of these answers allows a deletion, an overwrite or a start, so a failed read must not pass for "nothing".
import { mkdirSync, mkdtempSync, rmSync, symlinkSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { PassThrough } from "node:stream";
import { afterEach, beforeEach, expect, it } from "vitest";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import { listOsdPlans } from "#ceph/daemons/osd/osd-make.ts";
import { mayHaveCephData } from "#ceph/daemons/stored-data.ts";
import { startTime } from "#ceph/runner/processes.ts";
import { sendStore } from "#control/monitors/store-transfer.ts";
import { runsThere } from "#features/lifecycle/move-in/their-process.ts";
import { repositoryBelow } from "#features/protection/backup/disks/disk-repository.ts";
import { exists } from "#files/exists.ts";
import { isPackageOnTrial } from "#node/installation/package-trial.ts";
import { EtcdDirectory } from "#state/etcd/etcd-directory.ts";
import { identify } from "#state/etcd/proc-identity.ts";
import { failFile } from "#test/support/failing-files.ts";

let root: string;
const at = (path: string): string => join(root, path);
function put(path: string): void {
  mkdirSync(dirname(at(path)), { recursive: true });
  writeFileSync(at(path), "x");
}
beforeEach(() => {
  root = mkdtempSync(join(tmpdir(), "failed-reads-"));
});
afterEach(() => rmSync(root, { recursive: true }));

const osds = (): Promise<unknown> => listLocalOsds({ paths: cephPaths(root) });
const send = (): Promise<void> => sendStore(new PassThrough().resume(), root, null);

it.each<[string, Parameters<typeof failFile>[0], string, () => Promise<unknown>]>([
  ["a missing file", "access", "file", () => exists(at("file"))],
  ["a node without OSDs", "readdir", "data/osd", osds],
  ["a missing OSD", "readlinkSync", "data/osd/ceph-0/block", osds],
  ["an OSD without a DB device", "lstatSync", "data/osd/ceph-0/block.db", osds],
  ["a node without unfinished OSDs", "readdir", "data/osd", () => listOsdPlans({ paths: cephPaths(root) })],
  ["an empty monitor store", "readdir", "store.db", send],
  ["a smaller monitor store", "stat", "store.db/1.sst", send],
  ["the loss of etcd's data", "readdir", "data/member/wal", () => new EtcdDirectory(root).data()],
  ["a stopped daemon of MicroCeph", "stat", "fsid", () => runsThere({ socket: at("none"), theirs: root })],
])("does not mistake an I/O error for %s", async (_, operation, path, read) => {
  put("store.db/1.sst");
  put("data/osd/ceph-0/ready");
  symlinkSync(at("unplugged-disk"), at("data/osd/ceph-0/block"));
  await read();
  using _failure = failFile(operation, at(path));
  await expect(read()).rejects.toThrow("EIO");
});

it.each([startTime, identify])("%o reports a hidden process as gone, but not an unread one", async (read) => {
  const path = `/proc/${process.pid}/stat`;
  for (const code of ["ESRCH", "EACCES", "EPERM"]) {
    using _ = failFile("readFileSync", path, code);
    expect(await read(process.pid), code).toBeUndefined();
  }
  using _ = failFile("readFileSync", path, "EMFILE");
  await expect(read(process.pid)).rejects.toThrow("EMFILE");
});

it("assumes that a directory which cannot be listed holds Ceph's data", async () => {
  expect(await mayHaveCephData(cephPaths(root))).toBe(false);
  using _ = failFile("readdir", at("data/osd"));
  expect(await mayHaveCephData(cephPaths(root))).toBe(true);
});

it("does not end a package's trial if its marker cannot be checked", () => {
  expect(isPackageOnTrial(root)).toBe(false);
  symlinkSync("host-task", at("host-task"));
  expect(() => isPackageOnTrial(root)).toThrow("ELOOP");
});

it.each(["EACCES", "EIO"])("finds the backups beside a directory that fails with %s", async (code) => {
  for (const path of ["lost+found/1", "mine/config", "mine/keys/1", "mine/data/1"]) put(path);
  using _ = failFile("access", at("lost+found/config"), code);
  expect(await repositoryBelow(root)).toBe(at("mine"));
});
