import type { CephCommands } from "../ceph/command/commands.ts";
import { ourRules } from "../ceph/plan/failure-domain.ts";
import { poolDefault } from "./crush-facts.ts";

/** Long enough for a slow machine to start `ceph`, and shorter than what an order may take. */
const settingMs = 60_000;

const settings = {
  // All image features on, as MicroCeph sets it.
  rbd_default_features: "63",
  // A client hears of a new metadata server from its one monitor, and by default stays with a dead one for 30 s.
  mon_client_ping_interval: "1",
  mon_client_ping_timeout: "6",
  // Writes wait until a lost OSD's read lease has run out: 8 s instead of 16, about when the mesh has marked it down.
  osd_pool_default_read_lease_ratio: "0.4",
};

/** Settings every cluster of ours starts with; a value that is set already is a user's and is kept. */
export async function firstSettings(ceph: CephCommands, signal: AbortSignal): Promise<void> {
  const call = { deadlineMs: settingMs, signal };
  const rule = await ceph.createReplicatedRule(ourRules.osd, "osd", call);
  const current = await poolDefault(ceph, "osd_pool_default_crush_rule", call);
  // -1 is Ceph's "no choice made".
  if (current === -1) await ceph.configSet("global", "osd_pool_default_crush_rule", String(rule), call);
  for (const [option, value] of Object.entries(settings)) {
    if ((await ceph.configGet("global", option, call)) === undefined) {
      await ceph.configSet("global", option, value, call);
    }
  }
}
