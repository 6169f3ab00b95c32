import { execFileSync } from "node:child_process";
import { readFileSync, truncateSync, writeFileSync } from "node:fs";
import { basename } from "node:path";

/** Changes the size of a disk from `Lab.disk` while it is attached, as a hypervisor does. */
export function resizeDisk(disk: string, bytes: number): void {
  truncateSync(readFileSync(`/sys/block/${basename(disk)}/loop/backing_file`, "utf8").trim(), bytes);
  execFileSync("losetup", ["--set-capacity", disk]);
}

/**
 * BlueStore records free space in an allocation file on an SSD, and in its database on a hard disk.
 * @returns a function that restores the flag, which would otherwise outlive the lab
 */
export function setDiskKind(disk: string, kind: "hdd" | "ssd"): () => void {
  const path = `/sys/block/${basename(disk)}/queue/rotational`;
  const before = readFileSync(path);
  writeFileSync(path, kind === "hdd" ? "1" : "0");
  return () => writeFileSync(path, before);
}
