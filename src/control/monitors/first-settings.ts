import type { CephCommands } from "../../ceph/command/commands.ts";
import { applyEncryption } from "../../ceph/command/network-encryption.ts";
import type { EncryptionMode } from "../../ceph/config/network-encryption.ts";
import { ourRules } from "../../ceph/plan/failure-domain.ts";
import { poolDefault } from "../crush/crush-facts.ts";

/** Long enough for a slow machine to start `ceph`, and shorter than what an order may take. */
const settingMs = 60_000;

const pingTimeout = ["global", "mon_client_ping_timeout", "6"] as const;
const huntingLimit = ["global", "mon_client_hunt_interval_max_multiple", "1.5"] as const;

/** Section, option and value. */
const settings = [
  // All image features on, as MicroCeph sets it.
  ["global", "rbd_default_features", "63"],
  // A client hears of a new metadata server from its one monitor, and by default stays with a dead one for 30 s.
  ["global", "mon_client_ping_interval", "1"],
  pingTimeout,
  // Who has found a monitor pings it only when its round of hunting is over, 3 s times this at most. After a round
  // longer than the timeout it takes that monitor for dead, too, and so on for ever (MonClient::tick).
  huntingLimit,
  // Writes wait until a lost OSD's read lease has run out: 8 s instead of 16, about when the mesh has marked it down.
  ["global", "osd_pool_default_read_lease_ratio", "0.4"],
  // A dead OSD tells nobody of the map that replaces it. By default a client asks for one when a request is 10 s old,
  // and looks for such requests every 5 s (Objecter::tick).
  ["global", "objecter_timeout", "1"],
  ["global", "objecter_tick_interval", "2"],
  // By default a client tries monitors that were off after up to 15 s. Monitors keep that: the more often one has
  // tried, the longer its successor at the same address is refused (`joiningTimers` in build-pace.ts).
  ["client", "ms_max_backoff", "1"],
] as const;

/** Settings every cluster of ours starts with; a value that is set already is a user's and is kept. */
export async function firstSettings(
  ceph: CephCommands,
  signal: AbortSignal,
  encryption: EncryptionMode = "off",
): Promise<void> {
  const call = { deadlineMs: settingMs, signal };
  if (encryption !== "off") await applyEncryption(ceph, encryption, call);
  const rule = await ceph.createReplicatedRule(ourRules.osd, "osd", call);
  // Asked at once they are one question to Ceph.
  const [current, ...values] = await Promise.all([
    poolDefault(ceph, "osd_pool_default_crush_rule", call),
    ...settings.map(([who, option]) => ceph.configGet(who, option, call)),
  ]);
  // -1 is Ceph's "no choice made".
  if (current === -1) await ceph.configSet("global", "osd_pool_default_crush_rule", String(rule), call);
  for (const [index, [who, option, value]] of settings.entries()) {
    if (values[index] === undefined) await ceph.configSet(who, option, value, call);
  }
}

/** Give a cluster that has our ping timeout the limit that belongs to it. Idempotent. @returns whether it lacked one */
export async function limitHunting(ceph: CephCommands, signal: AbortSignal): Promise<boolean> {
  const call = { deadlineMs: settingMs, signal };
  const [timeout, limit] = await Promise.all(
    [pingTimeout, huntingLimit].map(([who, option]) => ceph.configGet(who, option, call)),
  );
  // Ceph keeps it as 6.000000.
  if (Number(timeout) !== Number(pingTimeout[2]) || limit !== undefined) return false;
  await ceph.configSet(...huntingLimit, call);
  return true;
}
