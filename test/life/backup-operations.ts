// Backups of the owner's images, and their restores. They need restic, so they are part of real lives only.
import type { BackupResult, RestoreResult } from "#features/protection/backup/contract.ts";
import { withOne } from "./choice.ts";
import { imagePools } from "./data-operations.ts";
import type { HeldBackup } from "./holdings.ts";
import type { Operation } from "./operations.ts";
import type { Owner } from "./owner.ts";
import { Violation } from "./world.ts";

const [name, passphrase] = ["usb", "the passphrase of a generated life"];
/** The repository's host need not be a voter, and a file system may be offline. */
const plan = { every_seconds: null, verify_every_seconds: null, exclude: ["cluster", "fs:*"] };

/** The cluster has no fault during these operations, so it has no reason to refuse them. */
async function demand<Reply>(owner: Owner, ...request: Parameters<Owner["run"]>): Promise<Reply> {
  const reply = await owner.run<Reply>(...request);
  if (reply === null) throw new Violation("a command failed", owner.history.at(-1) ?? "");
  return reply;
}

/** The target exists only during the backup, because the life may remove its host at any later step. */
async function backUp(owner: Owner): Promise<HeldBackup | null> {
  const { console: host, holdings, world } = owner;
  const url = holdings.images.size === 0 ? null : await world.backupDirectory?.(host);
  if (!url) return null;
  await demand(owner, "addBackupTarget", { name, url, passphrase }, []);
  await demand(owner, "setBackupPlan", { name, ...plan }, []);
  const { id } = await demand<BackupResult>(owner, "runBackup", { name }, []);
  await demand(owner, "removeBackupTarget", { name, passphrase }, []);
  const images = [...holdings.images].map(([spec, { pool, checksum }]) => ({ spec, pool, checksum }));
  holdings.backup = { host, url, id, images };
  return holdings.backup;
}

export const backupOperations = {
  backUp: {
    routes: ["addBackupTarget", "setBackupPlan", "runBackup", "removeBackupTarget"],
    weights: [2, 1],
    isRealOnly: true,
    run: ({ owner }) => backUp(owner),
  },
  /** The result must equal the image at the time of the backup. An image that still exists is restored as a copy. */
  restoreBackup: {
    routes: ["restoreRepository"],
    weights: [2, 5],
    isRealOnly: true,
    async run(situation, { first }) {
      const { owner } = situation;
      const { images, backup: last } = owner.holdings;
      const backup = last !== null && owner.running.includes(last.host) ? last : await backUp(owner);
      if (backup === null) return;
      const restorable = backup.images.filter(({ pool }) => imagePools(situation).includes(pool));
      await withOne(restorable, first, async ({ spec, pool, checksum }) => {
        const as = images.has(spec) ? `restored${owner.history.length}` : undefined;
        const request = { url: backup.url, passphrase, id: backup.id, sources: [`image:${spec}`], as };
        await owner.world.backupDirectory?.(backup.host);
        await demand<RestoreResult>(owner, "restoreRepository", request, [], backup.host);
        const image = { pool, dataPool: pool, parent: null, checksum, snapshots: new Map() };
        images.set(as === undefined ? spec : `${pool}/${as}`, image);
      });
    },
  },
} satisfies Record<string, Operation>;
