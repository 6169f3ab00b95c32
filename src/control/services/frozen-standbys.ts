import { z } from "zod";
import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import { parseAnswer } from "../../ceph/command/schemas.ts";

// Ceph has no way to choose which standby metadata server is promoted, but it skips a standby that `mds freeze` has
// flagged (FSMap::get_available_standby). The flag is stored in the monitors, and lasts until the standby restarts.

type Ceph = Pick<CephCommands, "run">;

const frozenFlag = 1;
const standby = z.object({ name: z.string().max(256), flags: z.int().default(0) });
/**
 * The list of standbys omits daemons in standby-replay. Those must not be frozen, or their rank would get no successor
 * at all.
 */
const statSchema = z.object({ fsmap: z.object({ standbys: z.array(standby).max(1024) }) });

/** Freezes the standbys for which `isExcluded` is true, and unfreezes all others. Idempotent. */
export async function freezeOnly(
  ceph: Ceph,
  isExcluded: (name: string) => boolean,
  call: CallOptions,
): Promise<void> {
  const { fsmap } = parseAnswer("mds stat", statSchema, await ceph.run(["mds", "stat"], call));
  for (const { name, flags } of fsmap.standbys) {
    const isFrozen = (flags & frozenFlag) !== 0;
    if (isFrozen !== isExcluded(name)) await ceph.run(["mds", "freeze", name, String(!isFrozen)], call);
  }
}
