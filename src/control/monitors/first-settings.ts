import { tolerate } from "#ceph/command/arguments.ts";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { applyEncryption } from "#ceph/command/network-encryption.ts";
import type { EncryptionMode } from "#ceph/config/network-encryption.ts";
import { ourRules } from "#ceph/plan/failure-domain.ts";
import { poolDefault } from "../crush/crush-facts.ts";

/** Long enough for a slow machine to start `ceph`, and shorter than the timeout of a task. */
const callTimeoutMs = 60_000;

const pingTimeout = ["global", "mon_client_ping_timeout", "6"] as const;
const huntingLimit = ["global", "mon_client_hunt_interval_max_multiple", "1.5"] as const;

/** Each setting is a section, an option and a value. */
const settings = [
  // Enables all image features, as MicroCeph does.
  ["global", "rbd_default_features", "63"],
  // Make clients detect a dead monitor sooner. By default, a client keeps using a dead monitor for 30 s. A client
  // learns of a new metadata server only from its monitor, so it would miss a failover for that long.
  ["global", "mon_client_ping_interval", "1"],
  pingTimeout,
  // Limits one round of a client's search for a monitor ("hunting") to 3 s times this value. A client pings the monitor
  // that it has found only after the round has ended. If the round is longer than the ping timeout, that timeout
  // expires before the first ping. The client then considers the new monitor dead too, and hunts forever
  // (MonClient::tick).
  huntingLimit,
  // Writes wait until a failed OSD's read lease expires. This value shortens the read lease from 16 s to 8 s, which is
  // about the time that microcephd needs to detect the failure and mark the OSD down.
  ["global", "osd_pool_default_read_lease_ratio", "0.4"],
  // Make clients request a new OSD map sooner when an operation is stuck. Clients normally get new maps from the OSD
  // that they talk to, but a dead OSD sends none. By default, a client requests a new map when an operation is 10 s
  // old, and checks for such operations every 5 s (Objecter::tick).
  ["global", "objecter_timeout", "1"],
  ["global", "objecter_tick_interval", "2"],
  // Make clients reconnect sooner. By default, a client waits up to 15 s before it retries monitors that were down.
  // Monitors keep the default, because faster retries would slow down their replacement: the more connection attempts a
  // monitor has made, the longer its peers refuse a new monitor at the same address (see `joiningTimers`).
  ["client", "ms_max_backoff", "1"],
  // A metadata server that takes over replays the whole journal, which has 128 segments by default. The journal is
  // written in small pieces, so a hard disk reads it at a few megabytes a second, and the shares wait for minutes.
  ["mds", "mds_log_max_segments", "32"],
  // Ceph still warns only at 256 segments, which is twice its default.
  ["mds", "mds_log_warn_factor", "8"],
] as const;

/**
 * An OSD that rebuilds one placement group at a time leaves its disk idle for most of the time. The scheduler mClock
 * still reserves half of the disk for clients. It would reset the second option if the first one were not set before it.
 */
const rebuildSettings = [
  ["global", "osd_mclock_override_recovery_settings", "true"],
  ["global", "osd_max_backfills", "3"],
] as const;

const allSettings = [...settings, ...rebuildSettings];
export type FirstOption = (typeof allSettings)[number][1];

/** The section, the option and the value that a new cluster gets. */
export function firstSettingOf(option: FirstOption): string[] {
  return allSettings.filter((one) => one[1] === option).flat();
}

/** Whether `firstSettings` gives this option this value. Ceph stores some numbers with decimals, such as 6.000000. */
export function isFirstSetting(section: string, option: string, value: string): boolean {
  const own = allSettings.find((one) => one[0] === section && one[1] === option)?.[2];
  return own === value || Number(own) === Number(value);
}

/**
 * Applies the initial settings of every cluster. An option that is already set is the operator's choice, and is kept.
 */
export async function firstSettings(
  ceph: CephCommands,
  signal: AbortSignal,
  encryption: EncryptionMode = "off",
): Promise<void> {
  const call = { deadlineMs: callTimeoutMs, signal };
  if (encryption !== "off") await applyEncryption(ceph, encryption, call);
  const rule = await ceph.createReplicatedRule(ourRules.osd, "osd", call);
  // Concurrent reads of the configuration share one request to Ceph.
  const [current, ...values] = await Promise.all([
    poolDefault(ceph, "osd_pool_default_crush_rule", call),
    ...settings.map(([section, option]) => ceph.configGet(section, option, call)),
  ]);
  // -1 means that no rule has been chosen.
  if (current === -1) await ceph.configSet("global", "osd_pool_default_crush_rule", String(rule), call);
  for (const [index, [section, option, value]] of settings.entries()) {
    if (values[index] === undefined) await ceph.configSet(section, option, value, call);
  }
  // Ceph 16 refuses the first of these options. Its scheduler reserves nothing for clients, so it keeps its default.
  await speedUpRebuilds(ceph, call).catch(tolerate("EINVAL"));
}

async function speedUpRebuilds(ceph: CephCommands, call: CallOptions): Promise<void> {
  for (const [section, option, value] of rebuildSettings) {
    if ((await ceph.configGet(section, option, call)) === undefined)
      await ceph.configSet(section, option, value, call);
  }
}

/**
 * Sets the Ceph option in `huntingLimit`, which limits one round of a client's search for a monitor. Does so only if
 * that option is unset and the cluster uses microcephd's short `pingTimeout`. Without the limit, the short timeout can
 * make clients search for a monitor forever. Idempotent.
 * @returns whether the limit was missing
 */
export async function limitHunting(ceph: CephCommands, signal: AbortSignal): Promise<boolean> {
  const call = { deadlineMs: callTimeoutMs, signal };
  const [timeout, limit] = await Promise.all(
    [pingTimeout, huntingLimit].map(([section, option]) => ceph.configGet(section, option, call)),
  );
  // Ceph stores the value as 6.000000.
  if (Number(timeout) !== Number(pingTimeout[2]) || limit !== undefined) return false;
  await ceph.configSet(...huntingLimit, call);
  return true;
}
