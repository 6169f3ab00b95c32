import { z } from "zod";
import type { CallOptions, CephCommands } from "#ceph/command/commands.ts";
import { query } from "#ceph/command/schemas.ts";

// Ceph has no command to choose which standby metadata server is promoted. But Ceph never promotes a standby that
// `mds freeze` has marked as frozen (FSMap::get_available_standby), so freezing the unsuitable standbys steers the
// choice. The monitors store the mark until the standby restarts.

type Ceph = Pick<CephCommands, "run">;

const frozenFlag = 1;
const standby = z.object({ name: z.string().max(256), flags: z.int().default(0) });
/**
 * The part of `mds stat` that lists the standby metadata servers. The list omits daemons in standby-replay, so those
 * daemons are never frozen. That is intended: if one were frozen, no daemon at all would take over its rank.
 */
const statSchema = z.object({ fsmap: z.object({ standbys: z.array(standby).max(1024) }) });

/** Freezes the standbys for which `isExcluded` is true, and unfreezes all others. Idempotent. */
export async function freezeOnly(
  ceph: Ceph,
  isExcluded: (name: string) => boolean,
  call: CallOptions,
): Promise<void> {
  const { fsmap } = await query(ceph, ["mds", "stat"], statSchema, call);
  for (const { name, flags } of fsmap.standbys) {
    const isFrozen = (flags & frozenFlag) !== 0;
    if (isFrozen !== isExcluded(name)) await ceph.run(["mds", "freeze", name, String(!isFrozen)], call);
  }
}
