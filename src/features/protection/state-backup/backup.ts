import { randomUUID } from "node:crypto";
import { link, rm, stat, writeFile } from "node:fs/promises";
import { dirname, isAbsolute, join } from "node:path";
import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { configDump } from "#features/cluster/config/ceph-config.ts";
import { syncDirectory } from "#files/atomic-file.ts";
import { exists } from "#files/exists.ts";
import { isMisread, misreadRule } from "#ids/misread-text.ts";
import type { Call } from "#node/call.ts";
import type { Handler } from "#node/feature.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { formatOf } from "#node/member/formats/member-format.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { relayedFor } from "#node/member/voting/electorate.ts";
import { productVersion } from "#version/version.ts";
import { type CephRecords, type Contents, cephRecords, pack } from "./contents.ts";
import { checkLength, chunksOf, seal } from "./sealed-file.ts";

const callMs = 15_000;

/**
 * Write all that this cluster is, but for its data, into a file that only the passphrase opens. On a voter: only
 * those have the keys. An existing file is left as it is. Throws BACKUP_REFUSED, USAGE, NO_QUORUM.
 */
export const makeBackup: Handler<"backup"> = async ({ path, passphrase }, { cluster, daemon, signal }) => {
  await checkTarget(path);
  if (isMisread(passphrase)) throw new MicrocephError("USAGE", `the passphrase ${misreadRule}`);
  checkLength(passphrase);
  requireVoters(cluster);
  const { contents, hasCephRecords } = await sealedBackup({ cluster, daemon, signal }, passphrase, (file) =>
    writeNew(path, file),
  );
  const { key, name, at } = contents;
  return { path, bytes: (await stat(path)).size, cluster: key.id, name, at, ceph_records: hasCephRecords };
};

/** Streams a backup file to `write`. Only a voter can create one. Throws NO_QUORUM, USAGE. */
export async function sealedBackup(
  { cluster, daemon, signal }: Pick<Call, "cluster" | "daemon" | "signal">,
  passphrase: string,
  write: (file: AsyncIterable<Buffer>) => Promise<void>,
): Promise<{ readonly contents: Contents; readonly hasCephRecords: boolean }> {
  if (!cluster.quorum.report().ok) {
    throw new MicrocephError(
      "NO_QUORUM",
      "a majority of the voters must be reachable, so that the backup includes the cluster's latest decisions",
    );
  }
  const at = new Date(daemon.now()).toISOString();
  // The document is read first, so that the snapshot has every decision that the document relies on.
  const document = Buffer.from(cluster.document.save());
  const voterSecrets = await cluster.voter.secrets(signal);
  await using snapshot = voterSecrets.snapshot;
  const state = { ...(await gather(cluster, signal)), at, document, key: voterSecrets.key };
  // The secrets are read after the document, so that every alert channel in the backup has its destination.
  const contents = { ...state, secrets: await daemon.secrets.save() };
  const about = {
    cluster: contents.key.id,
    name: contents.name,
    at: contents.at,
    by: daemon.settings.name,
    product: productVersion,
    ceph: contents.ceph === null ? null : contents.ceph.access.fsid,
  };
  await write(seal(pack(contents, chunksOf(snapshot)), passphrase, about));
  return { contents, hasCephRecords: contents.ceph?.records != null };
}

/** A backup contains the cluster's key, which is replaced only when a voter is removed. So only voters may request one. */
function requireVoters(cluster: KnowsMembers & Pick<MemberContext, "voter">): void {
  const voting = cluster.voters();
  const requester = relayedFor.getStore();
  if (cluster.voter.votes && (requester === undefined || voting.includes(requester))) return;
  const names = namedMembers(cluster).flatMap(({ id, name }) => (voting.includes(id) ? [name] : []));
  const reason = cluster.voter.votes
    ? "a member that is not a voter cannot request a backup, because a backup contains the cluster's keys"
    : "this member is not a voter, so it does not have the cluster's keys";
  throw new MicrocephError("BACKUP_REFUSED", `${reason}; run the command on ${names.join(" or ")}`);
}

async function gather(
  cluster: MemberContext,
  signal: AbortSignal,
): Promise<Omit<Contents, "secrets" | "at" | "document" | "key">> {
  const { journal, deps, options } = cluster;
  const entries = journal.entries();
  const admitted = z.looseObject({ handle: z.string() });
  const handles = entries.flatMap(({ kind, body }) => {
    const found = kind === "member.admit" ? admitted.safeParse(body).data : undefined;
    return found === undefined ? [] : [found.handle as Contents["handles"][number]];
  });
  const { commands, access: cephAccess } = deps.cephNode;
  const records =
    commands === null ? null : await recordsOf(cluster, commands, { deadlineMs: callMs, signal });
  return {
    v: formatOf(cluster),
    name: options.cluster.name,
    generation: Math.max(1, journal.head()?.generation ?? 1),
    publicNetwork: cluster.publicNetwork() ?? "",
    voters: cluster.voters(),
    handles: [...new Set(handles)],
    ceph: cephAccess === null ? null : { access: cephAccess, records },
  };
}

const authDump = z.object({
  auth_dump: z.array(
    z.object({ entity: z.string(), key: z.string(), caps: z.record(z.string(), z.string()).default({}) }),
  ),
});

/** Reads what the monitors store beside their maps: users, settings and the key store. */
export async function readRecords(ceph: CephCommands, call: CallOptions): Promise<CephRecords> {
  const [auth, settings, keyStore] = await Promise.all([
    ceph.run(["auth", "ls"], call),
    ceph.run(["config", "dump"], call),
    ceph.run(["config-key", "dump"], call),
  ]);
  return cephRecords.parse({
    auth: authDump.parse(auth).auth_dump,
    settings: configDump.parse(settings),
    keyStore: keyStore ?? {},
  });
}

/** Null, with the reason in the log, while Ceph does not answer: the rest is worth keeping without. */
async function recordsOf(
  cluster: Pick<MemberContext, "deps">,
  ceph: CephCommands,
  call: CallOptions,
): Promise<CephRecords | null> {
  try {
    return await readRecords(ceph, call);
  } catch (error) {
    call.signal?.throwIfAborted();
    cluster.deps.log.warn(
      { error: messageOf(error) },
      "the monitors did not respond; the backup omits their keys and settings",
    );
    return null;
  }
}

/** Throws USAGE, BACKUP_REFUSED. */
async function checkTarget(path: string): Promise<void> {
  if (!isAbsolute(path)) throw new MicrocephError("USAGE", "the path of the backup must be absolute");
  const isTaken = await exists(path).catch((cause: unknown): never => {
    throw new MicrocephError("BACKUP_REFUSED", `cannot check whether ${path} exists: ${messageOf(cause)}`, {
      cause,
      hint: "Specify a path in another directory.",
    });
  });
  if (isTaken) throw fileExists(path);
  if (!(await exists(dirname(path)))) {
    throw new MicrocephError("BACKUP_REFUSED", `the directory ${dirname(path)} does not exist`, {
      hint: "Create the directory, or specify another path.",
    });
  }
}

/** All of it or nothing, and never over another file. Throws BACKUP_REFUSED. */
export async function writeNew(path: string, content: Buffer | AsyncIterable<Buffer>): Promise<void> {
  const work = join(dirname(path), `.microceph-backup-${randomUUID()}`);
  try {
    // Not in this thread: the place may be slow, or hang.
    await writeFile(work, content, { flag: "wx", mode: 0o600, flush: true });
    await link(work, path).catch((error: NodeJS.ErrnoException) => {
      if (error.code !== "EEXIST") throw error;
      throw fileExists(path);
    });
    await syncDirectory(dirname(path));
  } finally {
    await rm(work, { force: true });
  }
}

function fileExists(path: string): MicrocephError {
  return new MicrocephError("BACKUP_REFUSED", `${path} already exists`, {
    hint: "Specify another file name, because a backup never replaces a file.",
  });
}
