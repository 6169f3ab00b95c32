import { open } from "node:fs/promises";
import { join } from "node:path";

/**
 * Flips a bit in some chunks of a repository in a directory, and repairs it as restic's guide says. The original
 * snapshots are kept.
 * @param restic runs restic on the repository, and returns its output
 */
export async function damageAndRepair(
  directory: string,
  chunks: readonly string[],
  restic: (...args: string[]) => Promise<string>,
): Promise<void> {
  const damaged = new Set<string>();
  for (const index of (await restic("list", "index")).trim().split("\n")) {
    const { packs }: { packs: { id: string; blobs: { id: string; offset: number }[] }[] } = JSON.parse(
      await restic("cat", "index", index),
    );
    for (const { id, blobs } of packs) {
      for (const { offset } of blobs.filter((blob) => chunks.includes(blob.id))) {
        const file = await open(join(directory, "data", id.slice(0, 2), id), "r+");
        const { buffer } = await file.read(Buffer.alloc(1), 0, 1, offset + 20);
        await file.write(Buffer.of(buffer.readUInt8() ^ 1), 0, 1, offset + 20);
        await file.close();
        damaged.add(id);
      }
    }
  }
  await restic("repair", "packs", ...damaged);
  await restic("repair", "snapshots");
}
