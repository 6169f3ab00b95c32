import { readFile, stat } from "node:fs/promises";
import { join } from "node:path";
import { exists } from "#files/exists.ts";
import { ifPresent } from "#files/if-present.ts";
import { readUntrustedFile } from "#files/untrusted-file.ts";
import { deviceNumber } from "../../disks/inventory.ts";
import { expandingVersions, leastAddedBytes, type StoreSize } from "../../plan/enlargement.ts";
import { partsIn } from "./osd-parts.ts";

/** The offset of the data on a device that cryptsetup has formatted with its defaults for LUKS2. */
const luksOffsetBytes = 16 * 2 ** 20;

/**
 * The command that expands the store in an OSD's directory, and then executes its further arguments. It contains the
 * script's text, so that a supervisor can restart the OSD whatever happens to the package.
 */
export async function expansionCommand(home: string): Promise<string[]> {
  const script = await readFile(join(import.meta.dirname, "expand-store.sh"), "utf8");
  return [
    "/bin/sh",
    "-c",
    script,
    "expand-store",
    home,
    String(leastAddedBytes),
    expandingVersions.join(" "),
  ];
}

/** Null if a device or the recorded size is missing. No device is opened, because it might hang. */
export async function readStoreSize(home: string): Promise<StoreSize | null> {
  const recorded = Number(await readUntrustedFile(join(home, "bfm_size")));
  if (!Number.isSafeInteger(recorded) || recorded <= 0) return null;
  const { encrypted } = await partsIn(home);
  const device = await deviceBytes(encrypted ?? join(home, "block"));
  if (device === undefined) return null;
  const added = device - (encrypted ? luksOffsetBytes : 0) - recorded;
  return {
    storeBytes: recorded + ((await deviceBytes(join(home, "block.db"))) ?? 0),
    addedBytes: added >= leastAddedBytes ? added : 0,
    refused: await exists(join(home, "expansion-refused")),
  };
}

/** The size of a block device or file; undefined if it does not exist. */
async function deviceBytes(path: string): Promise<number | undefined> {
  const found = await ifPresent(stat(path));
  if (!found?.isBlockDevice()) return found?.size;
  const sectors = await ifPresent(readFile(`/sys/dev/block/${deviceNumber(found.rdev)}/size`, "utf8"));
  return sectors === undefined ? undefined : Number(sectors) * 512;
}
