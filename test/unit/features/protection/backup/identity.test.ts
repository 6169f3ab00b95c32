import { expect, it } from "vitest";
import { refusedError } from "#ceph/command/arguments.ts";
import type { BackupSource, Saving } from "#features/protection/backup/saving/make-backup.ts";
import { withIdentity } from "#features/protection/backup/sources/identity.ts";
import { partial, partialMember } from "#test/support/partial-member.ts";

it("does not quote Ceph for a share that was deleted before its turn", async () => {
  const cluster = partialMember({ document: { view: () => ({ services: {} }) } });
  const missing = refusedError(["fs", "subvolume", "snapshot"], {
    errno: "ENOENT",
    message: "does not exist",
  });
  const share = partial<BackupSource>({
    source: "share:Reçus été",
    sourceId: "/volumes/gone",
    definition: { kind: "share" },
    save: () => Promise.reject(missing),
  });
  const work = partial<Parameters<typeof withIdentity>[0]>({ cluster });
  await expect(withIdentity(work, share).save(partial<Saving>({}))).rejects.toThrow("deleted or replaced");
});
