import { mkdir, mkdtemp, rm, symlink, writeFile } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { expect, it, onTestFinished, vi } from "vitest";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { readyMarker } from "#ceph/daemons/osd/osd.ts";
import { partsFile } from "#ceph/daemons/osd/osd-parts.ts";
import { startOsdJob } from "#features/storage/disks/disk-requests.ts";
import { osdId } from "#ids/ids.ts";
import type { Call } from "#node/call.ts";

it("starts a key rotation only for an encrypted OSD", async () => {
  const folder = await mkdtemp(join(tmpdir(), "disk-requests-"));
  onTestFinished(() => rm(folder, { recursive: true }));
  const paths = cephPaths(folder);
  const [home, disk] = [paths.dataDir("osd", osdId(0)), join(folder, "disk")];
  await mkdir(home, { recursive: true });
  await writeFile(join(home, readyMarker), "");
  await symlink(disk, join(home, "block"));
  const cephNode = { osds: async () => [{ osd: 0 }], deps: { paths } };
  const call = { cluster: { deps: { cephNode } }, start: vi.fn() } as unknown as Call;
  await expect(startOsdJob(call, "rotate-key", 0)).rejects.toThrow("osd.0 is not encrypted");
  expect(call.start).not.toHaveBeenCalled();

  const parts = { v: 1, backingFile: null, wal: null, db: null, encrypted: disk };
  await writeFile(join(home, partsFile), JSON.stringify(parts));
  await startOsdJob(call, "rotate-key", 0);
  expect(call.start).toHaveBeenCalledOnce();
});
