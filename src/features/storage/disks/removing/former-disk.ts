import type { UnerasedDisk } from "#api/contract/disks.ts";

/** Names a device of a removed OSD. Another disk may have its path by now. */
export function formerDisk({ osd, part, path }: Pick<UnerasedDisk, "osd" | "part" | "path">): string {
  const device = part === "data" ? "disk" : `${part.toUpperCase()} device`;
  return `the former ${device} of osd.${osd} (last seen as ${path})`;
}

/** Which disks are concerned is unknown, because the node has lost their records. */
export function lostListText(reason = ""): string {
  return `the data on disks that were removed earlier may still be readable, because ${reason}`;
}

/** Says that the data is readable, and whether that will end. */
export function readableText(disk: UnerasedDisk, node: string): string {
  return disk.reason === undefined
    ? `The data on ${formerDisk(disk)} is still readable, while ${node} erases it in the background. Keep it connected until the cluster no longer lists it as readable.`
    : `The data on ${formerDisk(disk)} is still readable. ${node} has not erased it, because ${disk.reason}.`;
}
