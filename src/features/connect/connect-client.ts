import { z } from "zod";
import { ciphersOf } from "../../ceph/command/ciphers.ts";
import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import { readEncryption } from "../../ceph/command/network-encryption.ts";
import { parseAnswer } from "../../ceph/command/schemas.ts";
import { tolerate } from "../../ceph/command/words.ts";
import { cephKeyKind } from "../../ceph/config/keyring.ts";
import { olderKind } from "../../ceph/plan/key-renewal.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { Handler } from "../../node/feature.ts";
import { accessOf } from "../../node/runtime-of.ts";
import { connectedClients, describeUse } from "../config/connected-clients.ts";
import { createClientKey, removeClientKey } from "../config/older-keys.ts";
import { capabilitiesFor } from "./capabilities.ts";
import { clientRow, monitorFacts } from "./client-monitors.ts";
import { hostsOf, monitorList } from "./monitor-list.ts";
import { provideStorage } from "./provide-storage.ts";
import { clientRecords, deleteRecord, entityOf, saveRecord } from "./records.ts";
import { setupScript, undoScript } from "./setup/scripts.ts";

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
 * interrupted completes when it is repeated.
 */
export const connectClient: Handler<"connectClient"> = async (request, { cluster, ceph, signal }) => {
  const { kind, name } = request;
  const call = { deadlineMs: callMs, signal };
  const entity = entityOf(name);
  const user = await findUser(ceph, entity, call);
  const previous = clientRecords(cluster).find((record) => record.name === name);
  if (user !== undefined && previous === undefined) {
    throw new MicrocephError(
      "NAME_TAKEN",
      `Ceph already has a user ${entity} that microceph connect did not create`,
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
      `${name} already has a key of the older type (aes), and \`microceph connect\` never replaces an existing key`,
      { hint: `Run \`microceph client rekey ${entity}\` first, or omit \`--newer-key\`.` },
    );
  }

  const { storage, grants, notes } = await provideStorage(cluster, request, previous, call);
  // A client's record is compared with the known pools, so a new pool must be known first.
  if (previous === undefined && storage.pool !== null) await cluster.cephView.renewed(refreshMs);
  const caps = capabilitiesFor(kind, grants);
  const { fsid, monitors } = await ceph.monMap(call);
  const endpoints = monitorList({ ...monitorFacts(cluster), monitors });
  const mode = await readEncryption(ceph, call);
  const encryption = mode === "custom" ? "off" : mode;
  const addresses = [...new Set(endpoints.flatMap(hostsOf))];
  const record = { name, kind, ...storage, addresses };
  // The record keeps its old addresses until the script exists, so that a failed run does not clear a warning.
  if (previous === undefined) saveRecord(cluster, record);
  const key = await createClientKey(cluster, { entity, caps, older }, call);
  if (previous !== undefined && previous.addresses.join() !== addresses.join()) saveRecord(cluster, record);
  return {
    ...clientRow(record, monitors),
    fsid,
    key,
    older_key: cephKeyKind(key) === olderKind,
    caps,
    notes,
    script: setupScript({ ...record, fsid, key, endpoints, encryption }),
  };
};

/** The key is removed before the record, so an interrupted run never leaves a key that nobody lists. */
export const disconnectClient: Handler<"disconnectClient"> = async (request, { cluster, signal }) => {
  const { name } = request;
  const record = clientRecords(cluster).find((one) => one.name === name);
  if (record === undefined) {
    throw new MicrocephError("NOT_FOUND", `no client is named ${name}`, {
      hint: "Run `microceph connect list` to see the clients.",
    });
  }
  const script = undoScript({ ...record, fsid: accessOf(cluster).fsid });
  if (request.dry_run) return { name, removed: false, script };
  const call = { deadlineMs: callMs, signal };
  const use = request.force ? null : describeUse(await connectedClients(cluster, signal), entityOf(name));
  if (use !== null) {
    throw new MicrocephError(
      "CLIENT_CONNECTED",
      `${use} Without its key, ${name} could lose unwritten data`,
      {
        hint: `Paste the output of \`microceph connect remove ${name} --dry-run\` on the client first, or add \`--force\`.`,
      },
    );
  }
  await removeClientKey(cluster, entityOf(name), call);
  deleteRecord(cluster, name);
  return { name, removed: true, script };
};
