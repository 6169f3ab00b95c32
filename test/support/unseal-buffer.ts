import { open } from "node:fs/promises";
import { tmpdir } from "node:os";
import { buffer } from "node:stream/consumers";
import { unseal } from "#features/protection/state-backup/sealed-file.ts";
import { withTemporaryFile } from "#files/temporary-file.ts";

/** Opens a configuration backup that is in memory. */
export function unsealBuffer(sealed: Buffer, passphrase: string): Promise<Buffer> {
  return withTemporaryFile(tmpdir(), sealed, async (path) => {
    await using file = await open(path);
    return await buffer(await unseal(file, passphrase));
  });
}
