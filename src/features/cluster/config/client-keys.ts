import { ciphersOf } from "#ceph/command/ciphers.ts";
import type { CallOptions } from "#ceph/command/commands.ts";
import { cephKeyKind } from "#ceph/config/keyring.ts";
import { newerKind, olderClients, olderKind } from "#ceph/plan/key-renewal.ts";
import { newerKeyVersions } from "#ceph/plan/rolling.ts";
import { authKey, renewEntity } from "#control/renew-key.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Handler } from "#node/feature.ts";
import type { KnowsMembers, KnowsServices } from "#node/member/member-roles.ts";
import { commandsOf } from "#node/runtime-of.ts";
import { placedKeys } from "#node/services/placed-keys.ts";
import { checkUnused, connectedClients } from "./connected-clients.ts";
import {
  chooseOlderKey,
  isClientEntity,
  reconcileMutes,
  recordOlderKey,
  refuseUnusedOlderKeys,
  runWithOlderKeyType,
} from "./older-keys.ts";
import { recordRevocation } from "./revoked-keys.ts";

const callMs = 30_000;

/** Throws USAGE for the cluster's own keys. */
function clientEntity(cluster: KnowsMembers & KnowsServices, client: string, older: boolean): string {
  const entity = client.startsWith("client.") ? client : `client.${client}`;
  if (isClientEntity(cluster, entity)) return entity;
  throw new MicrocephError(
    "USAGE",
    older
      ? `${entity} is one of the cluster's own keys, so it must not have the older, weaker key type. To map images or mount CephFS on a member, run \`microceph client kernel-key rbd\` or \`microceph client kernel-key cephfs\` there. Give any other machine its own key with \`microceph connect linux NAME\`.`
      : `${entity} is one of the cluster's own keys. To replace those keys, run: microceph cluster rotate-keys`,
  );
}

/** Replaces a client's key, on request with one of the older type. Throws USAGE, CLIENT_CONNECTED, CEPH_REFUSED. */
export const rekeyClient: Handler<"rekeyClient"> = async (request, { cluster, signal }) => {
  const { older } = request;
  const entity = clientEntity(cluster, request.client, older);
  const ceph = commandsOf(cluster);
  const call: CallOptions = { deadlineMs: callMs, signal };
  // An unknown entity is refused before anything changes.
  await authKey(ceph, entity, call);
  if (!request.disconnect_clients) checkUnused(await connectedClients(cluster, signal), entity);
  if (older) await chooseOlderKey(cluster, entity, call);
  recordRevocation(cluster, entity);
  if (older && (await ciphersOf(ceph, call)) !== null) {
    await runWithOlderKeyType(ceph, ["auth", "rotate", entity], call);
  } else await renewEntity(ceph, entity, call);
  const key = await authKey(ceph, entity, call);
  const holders = await refuseUnusedOlderKeys(cluster, call);
  if (!older) recordOlderKey(cluster, entity, false);
  await reconcileMutes(cluster, call);
  cluster.cephView.refresh();
  const warnings =
    !older && cephKeyKind(key) === olderKind
      ? [
          `The new key has the older type ${olderKind}, because this cluster does not issue ${newerKind} keys yet. Install ${newerKeyVersions} on every member, run \`microceph cluster upgrade run\`, and then replace the key again.`,
        ]
      : [];
  const older_clients = olderClients({ older: holders, daemons: placedKeys(cluster) });
  return { entity, key, older_clients, warnings };
};

/** Records that a client is to keep the older key that it has. The key does not change. Throws USAGE, CEPH_REFUSED. */
export const keepOlderKey: Handler<"keepOlderKey"> = async ({ client }, { cluster, signal }) => {
  const entity = clientEntity(cluster, client, true);
  const call: CallOptions = { deadlineMs: callMs, signal };
  if (cephKeyKind(await authKey(commandsOf(cluster), entity, call)) !== olderKind) {
    throw new MicrocephError(
      "USAGE",
      `${entity} has a key of the newer type ${newerKind}. To replace it with an older key, run: microceph client rekey ${entity} --older`,
    );
  }
  await chooseOlderKey(cluster, entity, call);
  cluster.cephView.refresh();
  return { entity };
};
