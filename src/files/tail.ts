import { open } from "node:fs/promises";

/** The last bytes of a file such as a log, as text; undefined when there is none. */
export async function readTail(path: string, bytes: number): Promise<string | undefined> {
  try {
    await using file = await open(path);
    const { size } = await file.stat();
    const buffer = Buffer.allocUnsafe(Math.min(size, bytes));
    const { bytesRead } = await file.read({ buffer, position: size - buffer.length });
    return buffer.toString("utf8", 0, bytesRead);
  } catch (error) {
    if ((error as NodeJS.ErrnoException).code === "ENOENT") return undefined;
    throw error;
  }
}
