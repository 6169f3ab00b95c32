import { isDeepStrictEqual } from "node:util";
import { z } from "zod";
import { tolerate } from "#ceph/command/arguments.ts";
import { ciphersOf } from "#ceph/command/ciphers.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { readEncryption } from "#ceph/command/network-encryption.ts";
import { CephProgram } from "#ceph/command/rbd.ts";
import { parseAnswer } from "#ceph/command/schemas.ts";
import { cephKeyKind } from "#ceph/config/keyring.ts";
import { olderKind } from "#ceph/plan/key-renewal.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { connectedClients, describeUse } from "#features/cluster/config/connected-clients.ts";
import { createClientKey, removeClientKey } from "#features/cluster/config/older-keys.ts";
import { memberWatchOf } from "#features/storage/capacity/capacity-watch.ts";
import type { Capacity } from "#features/storage/capacity/contract.ts";
import { fileSystemsOf } from "#features/storage/file-systems/file-systems.ts";
import { sharesOf } from "#features/storage/share-volumes/stored-shares.ts";
import { mention, say, toSee, worded } from "#health/text.ts";
import type { Handler } from "#node/feature.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import { accessOf, pathsOf } from "#node/runtime-of.ts";
import { capabilitiesFor } from "./capabilities.ts";
import { clientRow, monitorFacts } from "./client-monitors.ts";
import type { ClientStorage } from "./contract.ts";
import { hostsOf, monitorList } from "./monitor-list.ts";
import { provideStorage } from "./provide-storage.ts";
import { type ClientRecord, clientRecords, deleteRecord, entityOf, saveRecord } from "./records.ts";
import type { KeyedClient } from "./setup/client.ts";
import { setupScript, undoScript } from "./setup/scripts.ts";
import { exposureText } from "./share-access.ts";
import { narrows, pathOf } from "./storage-plan.ts";

const listTimeoutMs = 20_000;
const listing = z.array(z.string().or(z.object({ name: z.string() }).transform(({ name }) => name)));
const volumeName = /^csi-vol-([0-9a-f-]{36})$/;

/**
 * The UUIDs of ceph-csi's volumes in a client's pool and folder. A client must get its script even while its storage is
 * down, so a listing that fails counts as empty. The script then moves no volume to that storage.
 */
async function csiVolumesIn(
  { pool, fs, folder }: ClientStorage,
  ceph: CephCommands,
  rbd: CephProgram,
  signal: AbortSignal,
): Promise<NonNullable<KeyedClient["csiVolumes"]>> {
  const call = { deadlineMs: listTimeoutMs, signal };
  const uuidsIn = async (answer: Promise<unknown>): Promise<string[]> => {
    const names = listing.safeParse(await answer.catch(() => signal.throwIfAborted())).data ?? [];
    return names.flatMap((name) => volumeName.exec(name)?.[1] ?? []).sort();
  };
  const [images, subvolumes] = await Promise.all([
    pool === null ? [] : uuidsIn(rbd.json("rbd", ["ls", pool], call)),
    fs === null || folder === null ? [] : uuidsIn(ceph.run(["fs", "subvolume", "ls", fs, folder], call)),
  ]);
  return { images, subvolumes };
}

const callMs = 60_000;
const refreshMs = 3_000;

const authEntries = z.tuple([z.object({ key: z.string(), caps: z.record(z.string(), z.string()) })]);

async function findUser(
  ceph: CephCommands,
  entity: string,
  call: CallOptions,
): Promise<z.output<typeof authEntries>[0] | undefined> {
  const answer = await ceph.run(["auth", "get", entity], call).catch(tolerate("ENOENT"));
  return answer === undefined ? undefined : parseAnswer("auth get", authEntries, answer)[0];
}

/**
 * The order is storage, record, key. A key without a record therefore belongs to somebody else, and a run that was
 * interrupted completes when it is repeated. A key is narrowed before its record says so.
 */
export const connectClient: Handler<"connectClient"> = async (request, { daemon, cluster, ceph, signal }) => {
  const { kind, name } = request;
  const call = { deadlineMs: callMs, signal };
  const entity = entityOf(name);
  const user = await findUser(ceph, entity, call);
  const previous = clientRecords(cluster).find((record) => record.name === name);
  if (user !== undefined && previous === undefined) {
    throw new MicrocephError(
      "NAME_TAKEN",
      `Ceph already has a user ${entity} that does not belong to a connected client`,
      { hint: "Choose another name for the client." },
    );
  }
  const older = user === undefined ? !request.newer_key : cephKeyKind(user.key) === olderKind;
  if (request.newer_key && (await ciphersOf(ceph, call)) === null) {
    throw new MicrocephError(
      "USAGE",
      "this cluster's Ceph does not support the newer key type; omit --newer-key",
    );
  }
  if (request.newer_key && older) {
    throw new MicrocephError(
      "USAGE",
      // No button: only the command has --newer-key.
      `${name} already has a key of the older type (aes), and \`microceph connect\` never replaces an existing key`,
      { hint: `Run \`microceph client rekey ${entity}\` first, or omit \`--newer-key\`.` },
    );
  }

  const replaced = narrows(request, previous) ? previous : undefined;
  if (replaced !== undefined) await refuseConnected(cluster, name, "Without its present files", "", signal);

  const readCapacity = async (): Promise<Capacity> => (await memberWatchOf(daemon).cached()).report;
  const { storage, grants, notes } = await provideStorage(cluster, request, previous, call, readCapacity);
  // A client's record is compared with the known pools, so a new pool must be known first.
  if (previous === undefined && storage.pool !== null) await cluster.cephView.renewed(refreshMs);
  const caps = capabilitiesFor(kind, grants);
  const { fsid, monitors } = await ceph.monMap(call);
  const endpoints = monitorList({ ...monitorFacts(cluster), monitors });
  const mode = await readEncryption(ceph, call);
  const encryption = mode === "custom" ? "off" : mode;
  const [pools, fileSystems] = await Promise.all([ceph.pools(call), fileSystemsOf(ceph, call)]);
  const storageIds = {
    pool: pools.find((one) => one.name === storage.pool)?.id ?? null,
    fs: fileSystems.find((one) => one.name === storage.fs)?.id ?? null,
  };
  const rbd = CephProgram.own(pathsOf(cluster));
  const volumes = kind === "kubernetes" && { csiVolumes: await csiVolumesIn(storage, ceph, rbd, signal) };
  const addresses = [...new Set(endpoints.flatMap(hostsOf))];
  const chosen = request.fs !== undefined || previous?.chosen === true;
  const record = { name, kind, ...storage, addresses, ...(chosen && { chosen }) };
  // The record keeps its old addresses until the script exists, so that a failed run does not clear a warning.
  if (previous === undefined) saveRecord(cluster, record);
  const key = await createClientKey(cluster, { entity, caps, older }, call);
  if (previous !== undefined && !isDeepStrictEqual(previous, record)) saveRecord(cluster, record);
  const shares = sharesOf(cluster.document.view().services);
  const exposure = exposureText(record, shares);
  return {
    ...clientRow(record, monitors, shares),
    fsid,
    key,
    older_key: cephKeyKind(key) === olderKind,
    caps,
    notes: [
      ...notes,
      ...(replaced ? formerFilesNotes(replaced, record) : []),
      ...(exposure === null ? [] : [`Warning: ${exposure}`]),
    ],
    script: setupScript({ ...record, fsid, key, endpoints, encryption, storageIds, ...volumes }),
    ...(user !== undefined && isDeepStrictEqual(previous, record) && { unchanged: true }),
  };
};

function formerFilesNotes(before: ClientRecord, after: ClientRecord): string[] {
  if (before.fs === after.fs && before.folder === after.folder) return [];
  return [
    `${before.name} can no longer use ${pathOf(before)} in the file system ${before.fs}. The files there are kept.`,
    `If the client still has its earlier setup, first paste the output of \`microceph connect remove ${before.name} --dry-run\` there.`,
  ];
}

/** Throws CLIENT_CONNECTED. */
async function refuseConnected(
  cluster: MemberContext,
  name: string,
  loss: string,
  alternative: string,
  signal: AbortSignal,
): Promise<void> {
  const use = describeUse(await connectedClients(cluster, signal), entityOf(name));
  if (use === null) return;
  throw new MicrocephError("CLIENT_CONNECTED", `${use} ${loss}, ${name} could lose unwritten data`, {
    hint: worded(
      say`paste the output of ${mention("open", { words: ["connect", "remove", name, "--dry-run"] })} on the client first${alternative}`,
      say`stop using the storage on that client, and then try again`,
    ),
  });
}

/** The key is removed before the record, so an interrupted run never leaves a key that nobody lists. */
export const disconnectClient: Handler<"disconnectClient"> = async (request, { cluster, signal }) => {
  const { name } = request;
  const record = clientRecords(cluster).find((one) => one.name === name);
  if (record === undefined) {
    throw new MicrocephError("NOT_FOUND", `no client is named ${name}`, {
      hint: toSee("the clients", "open", { words: ["connect", "list"] }),
    });
  }
  const script = undoScript({ ...record, fsid: accessOf(cluster).fsid });
  if (request.dry_run) return { name, removed: false, script };
  const call = { deadlineMs: callMs, signal };
  if (!request.force) await refuseConnected(cluster, name, "Without its key", ", or add `--force`", signal);
  await removeClientKey(cluster, entityOf(name), call);
  deleteRecord(cluster, name);
  return { name, removed: true, script };
};
