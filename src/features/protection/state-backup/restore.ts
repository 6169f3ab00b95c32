import { randomInt } from "node:crypto";
import { join } from "node:path";
import { rememberAccess } from "#control/ceph-node.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { Json } from "#ids/json.ts";
import { clusterIdOf } from "#mesh/identity/cluster-key.ts";
import { chooseHandle } from "#mesh/membership/handle-choice.ts";
import type { Handler } from "#node/feature.ts";
import { putRecoveryRequest } from "#node/member/recovery/recovery.ts";
import { voteRestored } from "#node/member/voting/voter-record.ts";
import { putDocument } from "#state/document/saved-document.ts";
import { restoreSnapshot } from "#state/etcd/snapshot.ts";
import { invalidContents, snapshotIn, unpack } from "./contents.ts";
import { clientUsersOf, putRecords } from "./give-back.ts";
import { openBackup, unseal } from "./sealed-file.ts";

/** There is room for some thousand generations (state/journal/numbers.ts). */
const leap = { least: 10, most: 60 };

/**
 * Make of this fresh node the only voter of the cluster in the file, under a new generation: with its key, journal and
 * document, but under an identity of its own. All former voters count as lost, so that whoever comes back is fenced,
 * as after a recovery. Its etcd is made beside; then everything is on disk in one write, and a crash before that
 * leaves a fresh node. Throws BACKUP_REFUSED, ALREADY_INITIALIZED.
 */
export const restoreBackup: Handler<"restore"> = async ({ path, passphrase }, { daemon }) => {
  const { membership, settings, store, identity } = daemon;
  if (membership.lifecycle.state !== "fresh") {
    throw new MicrocephError(
      "ALREADY_INITIALIZED",
      `a backup can be restored only on a fresh node (a node without a cluster), but the state of this node is ${membership.lifecycle.state}`,
    );
  }
  await using file = await openBackup(path);
  const packed = await unseal(file, passphrase);
  const contents = await unpack(packed);
  const { key, name, publicNetwork, handles, voters, document, ceph, at } = contents;
  if (clusterIdOf(key.publicKey) !== key.id) {
    throw new MicrocephError("BACKUP_REFUSED", "the key in the backup does not match its cluster ID");
  }
  let restoreSecrets: (cluster: string) => void;
  try {
    restoreSecrets = daemon.secrets.prepareRestore(contents.secrets);
  } catch (error) {
    throw invalidContents(error);
  }
  const handle = chooseHandle(settings.name, new Set(handles));
  // Above what recoveries since the backup have reached, and hardly ever that of another restore of the same file.
  const generation = contents.generation + randomInt(leap.least, leap.most);
  try {
    await restoreSnapshot(join(settings.stateDir, "etcd"), {
      name: handle,
      token: key.id,
      snapshot: snapshotIn(packed),
    });
  } catch (error) {
    throw new MicrocephError("BACKUP_REFUSED", `could not restore the etcd snapshot: ${messageOf(error)}`, {
      cause: error,
    });
  }
  store.transaction(() => {
    store.requireFormat(contents.v);
    daemon.storeHandle(handle);
    voteRestored(store, { handle, peer: identity.peerId, generation });
    putRecoveryRequest(store, { generation, lost: voters.filter((peer) => peer !== identity.peerId) });
    putDocument(store, key.id, document);
    restoreSecrets(key.id);
    if (ceph !== null) rememberAccess(store, ceph.access as unknown as Json);
    if (ceph !== null && ceph.records !== null) putRecords(store, ceph.records);
    membership.restore({ key, name, publicNetwork });
  });
  await daemon.settled();
  if (ceph !== null) await daemon.cluster?.deps.cephNode.configure(ceph.access);
  const client_keys = ceph?.records ? clientUsersOf(ceph.records) : [];
  return { cluster: key.id, name, at, handle, generation, ceph: ceph?.access.fsid ?? null, client_keys };
};
