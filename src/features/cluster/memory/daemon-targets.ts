// A target is applied as the daemon's default for the option, through its admin socket. The default is the lowest level
// of Ceph's configuration, so a value from any other source wins at once, and nothing is stored that could go stale
// (md_config_t::parse_option in Ceph's src/common/config.cc).
import { z } from "zod";
import { askAdminSocket } from "#ceph/command/admin-socket.ts";
import type { Tunable } from "#ceph/plan/memory-budget.ts";

const call = { deadlineMs: 2_000 };
const size = z.coerce.number().int().min(0);
const configDiff = z.object({ diff: z.record(z.string(), z.record(z.string(), z.unknown())) });
const cacheCounters = z.record(z.string(), z.object({ target_bytes: z.number().optional() }));

/**
 * The value that the operator has set for this daemon; undefined if there is none. The monitors have already resolved
 * sections and masks, and the daemon also knows the values from ceph.conf and from `ceph tell`.
 */
export async function readOperatorValue(socket: string, { option }: Tunable): Promise<number | undefined> {
  const { diff } = configDiff.parse(await askAdminSocket(socket, { prefix: "config diff" }, call));
  const levels = diff[option] ?? {};
  const isSet = Object.keys(levels).some((level) => level !== "default" && level !== "final");
  return isSet ? size.parse(levels.final) : undefined;
}

/** Sets the default of a daemon that has no value from the operator. A daemon whose target fits is never written to. */
export async function applyTarget(
  socket: string,
  { option, cephDefault }: Tunable,
  bytes: number,
): Promise<"changed" | "unchanged" | { readonly pendingAtBytes: number }> {
  const reply = await askAdminSocket(socket, { prefix: "config get", var: option }, call);
  const current = z.record(z.string(), size).parse(reply)[option] ?? cephDefault;
  if (Math.min(current, cephDefault) === bytes) return "unchanged";
  if (option === "mon_memory_target" && !(await tunesItsCache(socket))) return { pendingAtBytes: current };
  await askAdminSocket(
    socket,
    { prefix: "injectargs", injected_args: [`--default-${option}=${bytes}`] },
    call,
  );
  return "changed";
}

/**
 * A monitor starts to tune its cache with the first new OSD map after its start. It ignores a target that arrives
 * earlier (OSDMonitor::_update_mon_cache_settings).
 */
async function tunesItsCache(socket: string): Promise<boolean> {
  // The name of the tuner's group of counters differs between Ceph's releases.
  const reply = await askAdminSocket(socket, { prefix: "perf dump", counter: "target_bytes" }, call);
  return Object.values(cacheCounters.parse(reply)).some((group) => group.target_bytes !== undefined);
}
