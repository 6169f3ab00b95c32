import { randomBytes } from "node:crypto";
import type { DraftOf, ResultOf } from "#api/contract/endpoint.ts";
import { type Job, job as jobSchema } from "#api/contract/jobs.ts";
import { notStarted } from "#api/contract/outcome.ts";
import type { ForwardRequest } from "#api/handlers.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import type { Endpoints } from "#features/routes.ts";
import { backupHolds } from "#features/storage/share-volumes/change-holds.ts";
import type { SnapshotFiles } from "#features/storage/snapshots/contract.ts";
import { say, withCommand } from "#health/text.ts";
import type { PeerId } from "#ids/ids.ts";
import { fieldsOf, type Json } from "#ids/json.ts";
import { type Call, publicJobOf } from "#node/call.ts";
import { isAlive } from "#node/member/cluster-report.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { askMember, requestFor } from "#node/member-job.ts";
import {
  checkCredentials,
  hostOf,
  readSecrets,
  storeSecrets,
  useEnteredRepository,
  useRepository,
} from "./access.ts";
import { currentSnapshotId, type Entry } from "./catalog.ts";
import {
  type BackupContents,
  type BackupResult,
  type BackupRow,
  type Credentials,
  dataBackupEndpoints,
  type FileSearch,
  type FoundFiles,
  type Operation,
  type Origin,
  type PassphraseResult,
  type RestoreResult,
  type RestoreSelection,
  type VerifyResult,
} from "./contract.ts";
import { repositoryUrlOf } from "./disks/disk-repository.ts";
import { searchJob } from "./finding/search-job.ts";
import { backupJob, restoreJob, verifyJob } from "./jobs.ts";
import { relayJob } from "./relay.ts";
import type { Repository } from "./restic/repository.ts";
import { backupsOf, beganAt, tags } from "./restic/tags.ts";
import { listFiles } from "./restoring/list-files.ts";
import { lastCopiesIn, openBackup } from "./restoring/restore-choice.ts";
import { checkSelection } from "./restoring/restore-selection.ts";
import { forgetJob } from "./saving/forget.ts";
import { heldBackups } from "./saving/held-copies.ts";
import { dueOperation, isRegularBackupDue } from "./schedule.ts";
import { credentialsJob } from "./targets/credentials-job.ts";
import { parseLocation } from "./targets/location.ts";
import { checkNewPassphrase } from "./targets/passphrase.ts";
import { passphraseJob } from "./targets/passphrase-job.ts";
import { DiskRotation } from "./targets/rotation.ts";
import { withSshKey } from "./targets/ssh-key.ts";
import { type Target, targetNamed } from "./targets/stored-targets.ts";
import { memberName } from "./targets/targets.ts";

// Any member accepts a request about a target, and passes it to the target's runner where that is necessary.

type Request = Pick<Call, "cluster" | "ceph" | "daemon" | "signal" | "deadlineMs" | "join">;

/** Throws PEER_UNREACHABLE. */
function onlineRunner(cluster: KnowsMembers, { name, kind, url, runner }: Target): PeerId {
  if (runner !== null && isAlive(cluster, runner)) return runner;
  const node = memberName(cluster, runner);
  throw new MicrocephError("PEER_UNREACHABLE", `the backups to ${name} run on ${node}, which is offline`, {
    data: notStarted,
    // No button: the page restores only from a target's own node.
    hint:
      kind === "directory"
        ? `Start ${node}. To restore a share without ${node}, attach the backup disk to this member and run \`microceph backup restore SHARE --from ${url}\`.`
        : "Another member takes over the backup target within a minute. Then run the command again.",
  });
}

/** A request for the target's runner. Throws NOT_READY, PEER_UNREACHABLE. */
function forRunner(
  cluster: KnowsMembers,
  target: Target,
  origin: Origin,
  { path, body }: ForwardRequest,
): { peer: PeerId; path: string; body: Json } {
  if (origin !== "user")
    throw new MicrocephError(
      "NOT_READY",
      `the backup target ${target.name} has just moved to another member; run the command again`,
    );
  const sent: Json = JSON.parse(JSON.stringify({ ...fieldsOf(body), origin: "member" }));
  return { peer: onlineRunner(cluster, target), path, body: sent };
}

function relay<Name extends keyof Endpoints>(
  call: Request,
  target: Target,
  origin: Origin,
  route: Name,
  input: DraftOf<Endpoints[Name]>,
): Job<ResultOf<Endpoints[Name]>> {
  // The relay passes on the result of the job that this route starts.
  const job = call.join(relayJob, forRunner(call.cluster, target, origin, requestFor(route, input)));
  return job as Job<ResultOf<Endpoints[Name]>>;
}

/** Like `relay`, for a request that contains a secret and must therefore not be stored with the job. */
async function relaySecret<Name extends keyof Endpoints>(
  call: Request,
  target: Target,
  origin: Origin,
  route: Name,
  input: DraftOf<Endpoints[Name]>,
): Promise<Job<ResultOf<Endpoints[Name]>>> {
  const { peer, path, body } = forRunner(call.cluster, target, origin, requestFor(route, input));
  const reply = await askMember(call.cluster, peer, { method: "POST", path, body }, call).catch((cause) => {
    // A runner that has the route names the target that it has not found.
    if (!isMicrocephError(cause, "NOT_FOUND") || "name" in cause.data) throw cause;
    const node = memberName(call.cluster, peer);
    const message = `the backups to ${target.name} run on ${node}, whose version cannot make this change`;
    const hint = say`nothing was changed. Update ${node}${withCommand("runUpdate")}, and then try again`;
    throw new MicrocephError("UNSUPPORTED_BY_PEER", message, { cause, hint });
  });
  const { id } = jobSchema.parse(reply);
  return call.join(relayJob, { peer, path, body: null, started: id }) as Job<ResultOf<Endpoints[Name]>>;
}

/** Throws USAGE. */
export async function startCredentialsChange(
  { origin, ...request }: DraftOf<Endpoints["setBackupCredentials"]> & { readonly origin: Origin },
  call: Request,
): Promise<Job<ResultOf<Endpoints["setBackupCredentials"]>>> {
  const { name, host_key: hostKey, ...given } = request;
  const target = targetNamed(call.cluster, name);
  if (target.kind === "directory")
    throw new MicrocephError("USAGE", `the backup target ${name} is a disk, which has no keys`);
  if (hostKey !== undefined && target.kind !== "sftp")
    throw new MicrocephError("USAGE", `the backup target ${name} does not use SFTP, so it has no host key`);
  checkCredentials(target, given);
  if (target.runner !== call.cluster.self)
    return relaySecret(call, target, origin, "setBackupCredentials", request);
  const keys =
    hostKey !== undefined && given.ssh_key === undefined ? {} : await withSshKey(call, target, given);
  const secretsId = `credentials-${randomBytes(6).toString("hex")}`;
  await storeSecrets(call, secretsId, { ...keys, passphrase: "unchanged" });
  return call.join(credentialsJob, { name, id: target.id, secretsId, ...(hostKey && { hostKey }) });
}

export async function startPassphraseChange(
  {
    name,
    origin,
    passphrase: given,
  }: { readonly name: string; readonly origin: Origin; readonly passphrase: string },
  call: Request,
): Promise<Job<PassphraseResult>> {
  const { cluster } = call;
  const passphrase = checkNewPassphrase(given);
  const target = targetNamed(cluster, name);
  if (target.runner !== cluster.self)
    return relaySecret(call, target, origin, "setBackupPassphrase", { name: target.name, passphrase });
  const secretsId = `passphrase-${randomBytes(6).toString("hex")}`;
  await storeSecrets(call, secretsId, { passphrase });
  return call.join(passphraseJob, { name, id: target.id, secretsId });
}

type OperationRequest = { readonly name: string; readonly origin: Origin; readonly all?: boolean };

/** A request for an operation that is already running joins it. */
export function startOperation(
  operation: "backup",
  request: OperationRequest,
  call: Request,
): Job<BackupResult>;
export function startOperation(
  operation: "verify",
  request: OperationRequest,
  call: Request,
): Job<VerifyResult>;
export function startOperation(
  operation: Operation,
  { name, origin, all = false }: OperationRequest,
  call: Request,
): Job {
  const { cluster, daemon } = call;
  const target = targetNamed(cluster, name);
  if (target.runner !== cluster.self) {
    return operation === "backup"
      ? relay(call, target, origin, "runBackup", { name: target.name })
      : relay(call, target, origin, "verifyBackup", { name: target.name, all });
  }
  const { id, state } = target;
  if (origin === "schedule") {
    const isRunning = daemon.jobs.get(state.running?.job ?? "")?.state === "running";
    if (isRunning || dueOperation(target, daemon.now()) !== operation)
      throw new MicrocephError("NOT_READY", `no operation on the backup target ${name} is due`);
  }
  // A user's request must not join a retry, which skips sources. Any request continues an unfinished first backup.
  const isRetry =
    origin === "schedule" && state.firstStoredAt !== null && !isRegularBackupDue(target, daemon.now());
  // Only a check of all data can end known damage. The schedule never downloads that much from a server.
  const mayReadAll = origin !== "schedule" || target.kind === "directory";
  return operation === "backup"
    ? call.join(backupJob, { name, id, ...(isRetry && { isRetry }) })
    : call.join(verifyJob, { name, id, all: all || (state.damage !== null && mayReadAll) });
}

export function startForgetting(
  {
    origin,
    ...request
  }: {
    readonly name: string;
    readonly origin: Origin;
    readonly sources: readonly string[];
    readonly confirmed: boolean;
  },
  call: Request,
): Job<ResultOf<Endpoints["forgetBackupSources"]>> {
  const target = targetNamed(call.cluster, request.name);
  if (target.runner !== call.cluster.self) return relay(call, target, origin, "forgetBackupSources", request);
  return call.join(forgetJob, { ...request, id: target.id });
}

const isElsewhere = ({ kind, runner }: Target, { self }: KnowsMembers): boolean =>
  kind === "directory" && runner !== self;

export function startRestore(
  { name, origin, ...selection }: RestoreSelection & { readonly name: string; readonly origin: Origin },
  call: Request,
): Job<RestoreResult> {
  checkSelection(selection);
  const target = targetNamed(call.cluster, name);
  if (isElsewhere(target, call.cluster))
    return relay(call, target, origin, "restoreBackup", { name: target.name, ...selection });
  const { kind, url, id } = target;
  return call.join(restoreJob, { location: { kind, url }, secretsId: id, isTemporary: false, selection });
}

export function startSearch(
  { origin, ...search }: FileSearch & { readonly origin: Origin },
  call: Request,
): Job<FoundFiles> {
  const target = search.from === undefined ? undefined : targetNamed(call.cluster, search.from);
  if (target && isElsewhere(target, call.cluster)) return relay(call, target, origin, "findFiles", search);
  return call.join(searchJob, search);
}

/** The repository is opened first, so that a wrong URL or passphrase changes nothing. */
export async function startRestoreFromUrl(
  request: RestoreSelection & Credentials & { readonly url: string },
  call: Request,
): Promise<Job<RestoreResult>> {
  const { url: text, id, sources, path, as, confirmed, ...given } = request;
  const selection = { id, sources, path, as, confirmed };
  const { kind, url } = parseLocation(await repositoryUrlOf(text, call.daemon.settings.name));
  const location = { kind, url };
  checkSelection(selection);
  checkCredentials(location, given);
  if (call.cluster.cephView.health?.osds.total === 0) {
    throw new MicrocephError("OSD_NEEDED", "the cluster has no disks to restore to", {
      hint: say`add disks${withCommand("addDisk", {})}, and then {run the command|try} again`,
    });
  }
  const entered = await withSshKey(call, location, given);
  const secrets = await useEnteredRepository(
    call,
    { location, secrets: entered },
    async (repository, used) => {
      const wanted = { id, ownHost: hostOf(call.cluster), isEverything: sources.length === 0 };
      await openBackup(repository, await repository.snapshots(), wanted);
      return { ...used, host_keys: await repository.ssh?.hostKeys() };
    },
  );
  // A job that has resumed after a crash has credentials under another ID, so `join` would not recognise it.
  const wanted = JSON.stringify([restoreJob.kind, location, selection]);
  const resumed = call.daemon.jobs.list().find(({ kind, state, request: other }) => {
    const asked = other as { readonly location?: Json; readonly selection?: Json } | null;
    return state === "running" && JSON.stringify([kind, asked?.location, asked?.selection]) === wanted;
  });
  if (resumed !== undefined) return publicJobOf(restoreJob, resumed);
  const secretsId = `restore-${randomBytes(6).toString("hex")}`;
  await storeSecrets(call, secretsId, secrets);
  return call.join(restoreJob, { location, secretsId, isTemporary: true, selection });
}

async function readTarget<T>(
  call: Request,
  target: Target,
  snapshot: string | undefined,
  read: (repository: Repository) => Promise<T>,
): Promise<T> {
  const disk = await call.daemon.resident(DiskRotation).diskToRead(call, target, snapshot);
  return useRepository(call, { location: disk, secrets: await readSecrets(call, disk.id) }, read);
}

export async function listBackups(name: string, call: Request): Promise<readonly BackupRow[]> {
  const { cluster } = call;
  const target = targetNamed(cluster, name);
  if (isElsewhere(target, cluster)) {
    const request = requestFor("backups", { name });
    return dataBackupEndpoints.backups.reply.parse(
      await askMember(cluster, onlineRunner(cluster, target), request, call),
    );
  }
  const holds = backupHolds(cluster.document.view().services);
  return readTarget(call, target, undefined, async (repository) => {
    const snapshots = await repository.snapshots();
    const byBackup = await heldBackups(repository, snapshots, hostOf(cluster), holds);
    return backupsOf(snapshots).map((one) => {
      const held = byBackup.get(one.id);
      const own = one.host === hostOf(cluster);
      return {
        id: one.id,
        at: beganAt(one),
        cluster: own ? cluster.options.cluster.name : one.host,
        own,
        complete: !one.tags.includes(tags.incomplete),
        ...(held && { held: held.map(({ source, before }) => ({ source, before })) }),
      };
    });
  });
}

export async function showBackup(name: string, id: string, call: Request): Promise<BackupContents> {
  const { cluster } = call;
  const target = targetNamed(cluster, name);
  if (isElsewhere(target, cluster)) {
    const request = requestFor("backupContents", { name, id });
    const answer = await askMember(cluster, onlineRunner(cluster, target), request, call);
    return dataBackupEndpoints.backupContents.reply.parse(answer);
  }
  return readTarget(call, target, id, async (repository) => {
    const snapshots = await repository.snapshots();
    const backup = await openBackup(repository, snapshots, {
      id,
      ownHost: hostOf(cluster),
      isEverything: false,
    });
    const { at, cluster: clusterName, entries, failures } = backup.catalog;
    const rowOf = ({
      source,
      at,
      bytes,
      removed,
      unreadable,
      ...copy
    }: Entry): BackupContents["sources"][number] => ({
      source,
      at,
      bytes,
      removed,
      snapshot: currentSnapshotId(copy, snapshots) ?? copy.snapshot,
      ...(unreadable && { unreadable: unreadable.map(({ keeps: _, ...file }) => file) }),
    });
    const earlier = lastCopiesIn([backup]).flatMap(({ entry }) =>
      entries.includes(entry) ? [] : rowOf(entry),
    );
    return { id, at, cluster: clusterName, sources: entries.map(rowOf), earlier, failures };
  });
}

export async function showFiles(
  { name, ...place }: { readonly name: string; readonly snapshot: string; readonly path: string },
  call: Request,
): Promise<SnapshotFiles> {
  const { cluster } = call;
  const target = targetNamed(cluster, name);
  if (!isElsewhere(target, cluster))
    return readTarget(call, target, place.snapshot, (repository) => listFiles(repository, place));
  const request = requestFor("backupFiles", { name, ...place });
  return dataBackupEndpoints.backupFiles.reply.parse(
    await askMember(cluster, onlineRunner(cluster, target), request, call),
  );
}
