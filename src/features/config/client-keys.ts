import { ciphersOf } from "../../ceph/command/ciphers.ts";
import type { CallOptions } from "../../ceph/command/commands.ts";
import { olderClients } from "../../ceph/plan/key-renewal.ts";
import { authKey, renewEntity } from "../../control/renew-key.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { Handler } from "../../node/feature.ts";
import { commandsOf } from "../../node/runtime-of.ts";
import { placedKeys } from "../services/placed-keys.ts";
import { isClientEntity, recordOlderKey, refuseUnusedOlderKeys, runWithOlderKeyType } from "./older-keys.ts";

const callMs = 30_000;

/** Replaces a client's key, on request with one of the older type. Throws USAGE, CEPH_REFUSED. */
export const rekeyClient: Handler<"rekeyClient"> = async ({ client, older }, { cluster, signal }) => {
  const entity = client.startsWith("client.") ? client : `client.${client}`;
  if (!isClientEntity(cluster, entity)) {
    throw new MicrocephError("USAGE", `${entity} is the cluster's own: microceph cluster upgrade run`);
  }
  const ceph = commandsOf(cluster);
  const call: CallOptions = { deadlineMs: callMs, signal };
  // An unknown entity is refused before anything changes.
  await authKey(ceph, entity, call);
  if (older) recordOlderKey(cluster, entity, true);
  if (older && (await ciphersOf(ceph, call)) !== null) {
    await runWithOlderKeyType(ceph, ["auth", "rotate", entity], call);
  } else await renewEntity(ceph, entity, call);
  if (!older) recordOlderKey(cluster, entity, false);
  const key = await authKey(ceph, entity, call);
  const holders = await refuseUnusedOlderKeys(cluster, call);
  cluster.cephView.refresh();
  return { entity, key, older_clients: olderClients({ older: holders, daemons: placedKeys(cluster) }) };
};
