import { readFile, stat } from "node:fs/promises";

/**
 * The device class that a new OSD on this block device will give itself. If `path` is a file or a directory, the device
 * that holds its file system is examined. As in BlueStore, a device that cannot be identified counts as a hard disk.
 */
export async function guessedClass(path: string): Promise<"hdd" | "ssd"> {
  const status = await stat(path, { bigint: true });
  const number = status.isBlockDevice() ? status.rdev : status.dev;
  // The encoding of makedev(3).
  const major = ((number >> 8n) & 0xfffn) | ((number >> 32n) & 0xfffff000n);
  const minor = (number & 0xffn) | ((number >> 12n) & 0xffffff00n);
  const device = `/sys/dev/block/${major}:${minor}`;
  // A partition has no queue of its own.
  const rotational = await readFile(`${device}/queue/rotational`, "utf8")
    .catch(() => readFile(`${device}/../queue/rotational`, "utf8"))
    .catch(() => "1");
  return rotational.trim() === "0" ? "ssd" : "hdd";
}
