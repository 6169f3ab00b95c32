import { z } from "zod";
import type { CallOptions, CephCommands } from "../../ceph/command/commands.ts";
import { parseAnswer } from "../../ceph/command/schemas.ts";

// Ceph cannot be told which standby metadata server to promote, but it passes over a frozen one
// (FSMap::get_available_standby). The flag is stored in the monitors, and lasts until the daemon restarts.

type Ceph = Pick<CephCommands, "run">;

const frozenFlag = 1;
const standby = z.object({ name: z.string().max(256), flags: z.int().default(0) });
/** The list has no daemons in standby-replay, which must not be frozen: their rank would get no successor at all. */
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
