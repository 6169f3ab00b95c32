// Runs in the guest, as root, on two empty disks, /dev/vda and /dev/vdb: what the guard says of an encrypted OSD and of
// one on a volume, and what is left of a removed one. Prints one object.
import { execFileSync } from "node:child_process";
import { randomBytes } from "node:crypto";
import {
  closeSync,
  mkdirSync,
  openSync,
  readFileSync,
  rmSync,
  symlinkSync,
  writeFileSync,
  writeSync,
} from "node:fs";
import { join } from "node:path";
import { pino } from "pino";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import { cleanOsd } from "#ceph/daemons/osd/osd-clean.ts";
import { makeEncrypted } from "#ceph/daemons/osd/osd-encryption.ts";
import { learnHeaders } from "#ceph/daemons/osd/osd-headers.ts";
import { diskOwners } from "#ceph/daemons/osd/osd-make.ts";
import { DeviceGuard } from "#ceph/disks/device-guard.ts";
import { systemDeps } from "#ceph/disks/disks.ts";
import { isLuks, luksClose, luksOpen, luksUuidOf, makeLuksKey, markOf } from "#ceph/disks/luks.ts";
import { Zeroings } from "#ceph/disks/zeroing/zeroings.ts";
import { ProcessRunner } from "#ceph/runner/process-runner.ts";
import { osdId } from "#ids/ids.ts";
import { runProgram } from "#process/run-program.ts";
import { bluestoreLabel } from "#test/support/store-marks.ts";

const uuid = "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee";
const osd = osdId(3);
const log = pino({ level: "silent" });
const paths = cephPaths("/tmp/state");
const guard = new DeviceGuard({
  ...systemDeps,
  owners: () => diskOwners({ paths }),
  registered: async () => [],
});
const runner = new ProcessRunner({ directory: paths.supervisors }, { log });
const deps = { paths, log, guard, runner, run: runProgram, keys: () => null };
const tools = { ...systemDeps, zeroings: new Zeroings("/tmp/state"), signal: new AbortController().signal };
const home = paths.dataDir("osd", osd);
const partsPath = join(home, "parts.json");

const run = (program: string, ...args: string[]): string => execFileSync(program, args, { encoding: "utf8" });
/** What keeps a device from being wiped, by each of its names. */
async function refusals(...names: string[]): Promise<string[]> {
  const asked = names.map((path) => guard.toWipe(path).then(() => "wiped", String));
  return Promise.all(asked);
}
function label(path: string): void {
  const file = openSync(path, "r+");
  writeSync(file, bluestoreLabel(uuid));
  closeSync(file);
}
/** The directory of an OSD on a device, as an earlier version made it. */
function install(block: string, parts: object): void {
  rmSync(home, { recursive: true, force: true });
  mkdirSync(home, { recursive: true });
  writeFileSync(join(home, "fsid"), `${uuid}\n`);
  writeFileSync(join(home, "ready"), "");
  symlinkSync(block, join(home, "block"));
  writeFileSync(partsPath, JSON.stringify({ v: 1, backingFile: null, wal: null, db: null, ...parts }));
}
async function clean(): Promise<void> {
  for (const local of await listLocalOsds(deps)) await cleanOsd(deps, local, tools);
}

await runner.open();
const key = makeLuksKey(randomBytes);
const device = { role: "osd", path: "/dev/vda", header: luksUuidOf(uuid, "osd") } as const;
const mapping = await makeEncrypted(deps, osd, device, key, markOf(uuid));
label(mapping);
install(mapping, { encrypted: "/dev/vda" });
const open = await refusals("/dev/vda", "/dev/disk/by-id/virtio-a", mapping, "/dev/dm-0");
await luksClose(deps, "luksosd-3");
run("cryptsetup", "luksUUID", "--batch-mode", "--uuid", "cccccccc-bbbb-4ccc-8ddd-eeeeeeeeeeee", "/dev/vda");
const closed = await refusals("/dev/vda", "/dev/disk/by-id/virtio-a");
await luksOpen(deps, "/dev/vda", "luksosd-3", key);
await learnHeaders(deps, osd, uuid);
const { luks } = JSON.parse(readFileSync(partsPath, "utf8")) as { luks: object };
await luksClose(deps, "luksosd-3");

// Somebody else's disk has the name of the removed OSD's.
execFileSync(
  "cryptsetup",
  ["luksFormat", "--batch-mode", "--pbkdf", "pbkdf2", "--key-file", "-", "/dev/vdb"],
  {
    input: key,
  },
);
install(mapping, { encrypted: "/dev/vdb", luks });
await clean();
const stranger = await isLuks(deps, "/dev/vdb");
install(mapping, { encrypted: "/dev/vda", luks });
await clean();
const own = await isLuks(deps, "/dev/vda");

run("wipefs", "-af", "/dev/vdb");
run("pvcreate", "-qq", "-y", "/dev/vdb");
run("vgcreate", "-qq", "shelf", "/dev/vdb");
run("lvcreate", "-qq", "-y", "-Zn", "-Wn", "-l", "100%FREE", "-n", "book", "shelf");
run("udevadm", "settle");
install("/dev/mapper/shelf-book", {});
label("/dev/mapper/shelf-book");
const volume = await refusals("/dev/vdb", "/dev/shelf/book");
run("vgchange", "-qq", "-an", "shelf");
const inactive = await refusals("/dev/vdb");
await runner.close();
process.stdout.write(
  `${JSON.stringify({ open, closed, luks, left: { stranger, own }, volume, inactive })}\n`,
);
