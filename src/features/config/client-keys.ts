import { ciphersOf, keyHolders } from "../../ceph/command/ciphers.ts";
import type { CallOptions } from "../../ceph/command/commands.ts";
import { whileRefused } from "../../ceph/command/while-refused.ts";
import { newerKind, olderClients, olderKind } from "../../ceph/plan/key-renewal.ts";
import { acceptOlderKeys, authKey, renewEntity } from "../../control/renew-key.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import type { Handler } from "../../node/feature.ts";
import { commandsOf } from "../../node/runtime-of.ts";
import { placedKeys } from "../services/placed-keys.ts";

const callMs = 30_000;
/** Monitors heed that they may make older keys with their next tick, some five seconds later (Ceph's issue 80997). */
const heedMs = 30_000;

/**
 * Give a client outside the cluster another key: its former one no longer works. Of the older kind on request, which
 * the monitors then accept, until nobody has such a key. Throws USAGE, CEPH_REFUSED.
 */
export const rekeyClient: Handler<"rekeyClient"> = async ({ client, older }, { cluster, signal }) => {
  const entity = client.startsWith("client.") ? client : `client.${client}`;
  const daemons = placedKeys(cluster);
  if (olderClients({ older: [entity], daemons }).length === 0) {
    throw new MicrocephError("USAGE", `${entity} is the cluster's own: microceph cluster upgrade run`);
  }
  const ceph = commandsOf(cluster);
  const call: CallOptions = { deadlineMs: callMs, signal };
  const ciphers = await ciphersOf(ceph, call);
  if (older && ciphers !== null) {
    await acceptOlderKeys(ceph, call);
    await whileRefused(
      ["EPERM", "EACCES", "EINVAL"],
      () => ceph.run(["auth", "rotate", entity, `--key-type=${olderKind}`], call),
      { deadlineMs: heedMs, intervalMs: 1_000, signal },
    );
  } else await renewEntity(ceph, entity, call);
  const key = await authKey(ceph, entity, call);
  const holders = (await keyHolders(ceph, call)).flatMap((one) =>
    one.kind === olderKind ? [one.entity] : [],
  );
  if (holders.length === 0 && ciphers?.allowed.includes(olderKind)) {
    await ceph.run(["mon", "set", "auth_allowed_ciphers", newerKind], call);
  }
  cluster.cephView.refresh();
  const older_clients = ciphers === null ? [] : olderClients({ older: holders, daemons });
  return { entity, key, older_clients };
};
