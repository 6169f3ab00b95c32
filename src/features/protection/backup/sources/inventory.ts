import { createHash } from "node:crypto";
import { createReadStream } from "node:fs";
import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { buffer } from "node:stream/consumers";
import type { Pool } from "#ceph/command/commands.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { clientRecords } from "#features/access/connect/records.ts";
import { s3Kind } from "#features/access/s3/kind.ts";
import { hasGateway } from "#features/access/s3/radosgw-admin.ts";
import { accountsOf, withOwnersPassword } from "#features/access/users/accounts.ts";
import { readPasswordHashes } from "#features/access/users/passwords.ts";
import { sealedBackup } from "#features/protection/state-backup/backup.ts";
import { type FileSystem, fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { mayHoldImages } from "#features/storage/pools/dependent-images.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { holdsOn } from "#features/storage/snapshots/holds.ts";
import { shareTarget } from "#features/storage/snapshots/share-targets.ts";
import type { Target } from "#features/storage/snapshots/target.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { CephWork } from "#node/define-job.ts";
import type { ReadsDocument } from "#node/member/member-roles.ts";
import { specOf } from "#node/services/placed-report.ts";
import { untilAnswered } from "#process/until-answered.ts";
import { type Catalog, matches, type UserRecord } from "../catalog.ts";
import type { SourceFailure } from "../contract.ts";
import { checkCopiedShares } from "../saving/held-copies.ts";
import type { BackupSource, Inventory } from "../saving/make-backup.ts";
import { type TargetSettings, targetsIn } from "../targets/stored-targets.ts";
import { s3Inventory, untilGatewayServes } from "./bucket-sources.ts";
import { fileSystemBackup, shareBackup } from "./file-sources.ts";
import { fileSystemId, withIdentity } from "./identity.ts";
import { imageBackups } from "./image-sources.ts";
import { layoutOf } from "./layout.ts";

const callTimeoutMs = 30_000;
const clusterFile = "cluster.backup";
/** The length of a sample in `backup/streams.py`. */
const sampleBytes = 8 * 1024 * 1024;

type Work = Pick<CephWork, "cluster" | "ceph" | "daemon" | "signal">;

/** Lists everything that a target's plan includes. What cannot be listed becomes a failure, and is never left out silently. */
export async function inventoryOf(
  work: Work,
  target: TargetSettings,
  passphrase: string,
  previous: Pick<Catalog, "s3Users"> | undefined,
): Promise<Inventory> {
  const { cluster, ceph, signal } = work;
  const node = cluster.deps.cephNode;
  const call = { deadlineMs: callTimeoutMs, signal };
  const isTarget = (id: string): boolean => targetsIn(cluster).some((one) => one.id === id);
  const owner = { targetId: target.id, isTarget, log: cluster.deps.log, signal };
  const layout = layoutOf(target.plan);
  // A rename changes the exclusions, so they are read together with the shares.
  const { exclude } = (targetsIn(cluster).find(({ id }) => id === target.id) ?? target).plan;
  const isIncluded = (source: string): boolean => !exclude.some((pattern) => matches(source, pattern));
  const failures: SourceFailure[] = [];
  const listed = async <T>(pattern: string, list: () => Promise<T>): Promise<T | null> => {
    try {
      return isIncluded(pattern) ? await list() : null;
    } catch (error) {
      signal.throwIfAborted();
      failures.push({ source: pattern, error: messageOf(error) });
      return null;
    }
  };
  const images = async (): Promise<BackupSource[]> => {
    const found: BackupSource[] = [];
    const pools = (await listed("image:*", () => ceph.pools(call))) ?? [];
    for (const { name } of pools.filter(mayHoldImages)) {
      found.push(
        ...((await listed(`image:${name}/*`, () => imageBackups(cluster, name, owner, layout))) ?? []),
      );
    }
    return found;
  };
  const hasBuckets = isIncluded("bucket:*");
  const buckets = async (): ReturnType<typeof s3Inventory> => {
    const list = (): ReturnType<typeof s3Inventory> =>
      s3Inventory(work, hasBuckets ? layout : null, previous?.s3Users ?? []);
    if (hasGateway(cluster)) return list();
    const hasPools = (await ceph.pools(call)).some(({ name }) => name.endsWith(".buckets.index"));
    // `enable rgw` may still be running.
    if (hasPools && specOf(cluster, s3Kind) !== null) return untilGatewayServes(work).then(list);
    if (!hasPools) return { users: [], sources: [] };
    // The users still exist while S3 is disabled, so the new backup repeats the previous list.
    if (!hasBuckets) return null;
    throw new MicrocephError(
      "GATEWAY_NEEDED",
      "buckets cannot be read while S3 is disabled. Enable S3, or change the plan with --exclude 'bucket:*'",
    );
  };
  const shares = sharesOf(cluster.document.view().services);
  const [users, fileSystems, imageSources, s3] = await Promise.all([
    listed("users", () => userRecords(work)),
    listed("fs:*", () => fileSystemsOf(ceph, call)),
    images(),
    listed(hasBuckets ? "bucket:*" : "s3-user:*", buckets),
  ]);
  const sources = [
    ...shares.map((share) =>
      unlessHalfRestored(cluster, shareTarget(share), shareBackup(node, share, owner)),
    ),
    ...(fileSystems ?? []).map((fs) =>
      unlessHalfRestored(
        cluster,
        { kind: "fs", name: fs.name },
        {
          ...fileSystemBackup(node, fs.name, shares, clientRecords(cluster), owner),
          sourceId: fileSystemId(work, fs),
        },
      ),
    ),
    ...imageSources,
    ...(s3?.sources ?? []),
    clusterBackup(work, passphrase),
  ];
  const pools = fileSystems && (await listed("fs:*", () => ceph.pools(call)));
  return {
    absent: absentFileSystems(pools ?? [], fileSystems ?? []).filter(({ source }) => isIncluded(source)),
    sources: sources.filter(({ source }) => isIncluded(source)).map((one) => withIdentity(work, one)),
    users,
    s3Users: s3?.users ?? null,
    failures,
    approve: (copied, onStep) => {
      const paths = new Set(copied.map(({ sourceId }) => sourceId));
      const copiedShares = shares.filter(({ path }) => paths.has(path));
      return checkCopiedShares(cluster, copiedShares, onStep, signal);
    },
  };
}

/** A restore in place from a snapshot leaves a mixture of two states until it has finished. */
export function unlessHalfRestored(
  cluster: ReadsDocument,
  target: Target,
  source: BackupSource,
): BackupSource {
  return {
    ...source,
    save: async (saving) => {
      if (holdsOn(cluster, target).some(({ inPlace, path }) => inPlace && path === ""))
        throw new MicrocephError(
          "BACKUP_INCOMPLETE",
          "a restore from a snapshot is unfinished; wait for its end, or repeat that restore",
        );
      return source.save(saving);
    },
  };
}

/** Rebuilt monitors know the pools before they know the file systems. A removal deletes the pools as well. */
export function absentFileSystems(
  pools: readonly Pick<Pool, "id" | "name">[],
  fileSystems: readonly Pick<FileSystem, "metadata">[],
): SourceFailure[] {
  return pools.flatMap(({ id, name: pool }) => {
    const name = /^cephfs\.(.+)\.meta$/.exec(pool)?.[1];
    if (name === undefined || fileSystems.some(({ metadata }) => metadata === id)) return [];
    const source = `fs:${name}`;
    const error = `the monitors do not know the file system ${name}, although its pool ${pool} exists. If you removed the file system on purpose, remove its pools, or change the plan with --exclude ${shellWord(source)}`;
    return { source, error };
  });
}

async function userRecords({ cluster, ceph, signal }: Work): Promise<UserRecord[]> {
  const accounts = accountsOf(cluster.document.view().services);
  const hashes = await readPasswordHashes(ceph, accounts, { deadlineMs: callTimeoutMs, signal });
  return accounts.flatMap((account) => {
    const hash = hashes.get(account.name);
    return hash === undefined ? [] : { account: withOwnersPassword(account), hash };
  });
}

/** The file that `cluster backup` writes, sealed with the repository's passphrase. */
function clusterBackup(work: Work, passphrase: string): BackupSource {
  const path = `/${clusterFile}`;
  return {
    source: "cluster",
    sourceId: "cluster",
    definition: { kind: "cluster" },
    save: async ({ repository, restic, onMessage }) => {
      if (!work.cluster.voter.votes) {
        throw new MicrocephError(
          "BACKUP_REFUSED",
          `${work.daemon.settings.name} is not a voter and lacks the cluster's keys. Attach the backup disk to a voter, or change the plan with --exclude cluster`,
        );
      }
      const cwd = repository.workDirectory;
      const file = join(cwd, clusterFile);
      // An update restarts the voters one after another, and each restart can start an election.
      const { hasCephRecords } = await untilAnswered(
        () => sealedBackup(work, passphrase, (chunks) => writeFile(file, chunks, { mode: 0o600 })),
        { signal: work.signal, temporaryCodes: ["NOT_READY"] },
      );
      if (!hasCephRecords)
        throw new MicrocephError("BACKUP_REFUSED", "the monitors did not return Ceph's keys");
      await repository.run({ argv: [...restic, clusterFile] }, { cwd, onMessage });
      const beginning = await buffer(createReadStream(file, { end: sampleBytes - 1 }));
      const sha256 = createHash("sha256").update(beginning).digest("hex");
      return { path, samples: [{ path, bytes: beginning.length, sha256 }] };
    },
  };
}
