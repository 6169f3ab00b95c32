// Runs in the guest, as root, on the empty disk /dev/vda: what the guard and an OSD's records say of a LUKS mapping that
// another tool opens. Prints one object.
import { execFileSync } from "node:child_process";
import { mkdirSync, symlinkSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { listLocalOsds } from "#ceph/daemons/osd/osd.ts";
import { recordExternalMappings } from "#ceph/daemons/osd/osd-moved-parts.ts";
import { DeviceGuard } from "#ceph/disks/device-guard.ts";
import { surveyDisks, systemDeps } from "#ceph/disks/disks.ts";
import { osdId } from "#ids/ids.ts";
import { bluestoreLabel } from "#test/support/store-marks.ts";

const uuid = "aaaaaaaa-bbbb-4ccc-8ddd-eeeeeeeeeeee";
const mapping = "/dev/mapper/vault";
const paths = cephPaths("/tmp/state");
const guard = new DeviceGuard({ ...systemDeps, owners: async () => [], registered: async () => [] });
const shell = (line: string): string =>
  execFileSync("sh", ["-ec", `${line}; udevadm settle`], { encoding: "utf8" });
const verdict = (): Promise<string> => guard.toFill(mapping).then(() => "accepted", String);
const cryptsetup = "printf secret | cryptsetup -q --key-file -";

shell("cryptsetup open -q --type plain -c aes-xts-plain64 -s 256 --key-file /dev/urandom /dev/vda vault");
const plain = await verdict();
shell("cryptsetup close vault");
shell(`${cryptsetup} luksFormat --pbkdf pbkdf2 --pbkdf-force-iterations 1000 /dev/vda`);
shell(`${cryptsetup} open /dev/vda vault`);
const fresh = await verdict();
const offered = (await surveyDisks([], systemDeps, 60_000)).filter(({ reasons }) => reasons.length === 0);
shell(`mkswap ${mapping}`);
const swap = await verdict();
shell(`wipefs -aq ${mapping}`);
writeFileSync(mapping, bluestoreLabel(uuid), { flag: "r+", flush: true });
const labelled = await verdict();

const home = paths.dataDir("osd", osdId(3));
mkdirSync(home, { recursive: true });
writeFileSync(join(home, "fsid"), uuid);
writeFileSync(join(home, "ready"), "");
symlinkSync(mapping, join(home, "block"));
await recordExternalMappings({ paths }, osdId(3), uuid);
shell("udevadm settle; cryptsetup close vault");
await recordExternalMappings({ paths }, osdId(3), uuid);
const [closed] = await listLocalOsds({ paths });
process.stdout.write(`${JSON.stringify({ plain, fresh, offered, swap, labelled, closed })}\n`);
