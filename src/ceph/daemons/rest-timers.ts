import { z } from "zod";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { askAdminSocket } from "../command/admin-socket.ts";

/** For each option that is not at its default, the value from each source. An admin socket sets `override`. */
const diffSchema = z.object({ diff: z.record(z.string(), z.record(z.string(), z.unknown())) });

export interface RestTimers {
  readonly options: readonly string[];
  readonly seconds: number;
  readonly beforeSet?: () => Promise<unknown>;
}

/**
 * Lengthens timers of a running daemon, or restores them. Nothing is stored, and a value that the owner has set
 * anywhere is left in force. Returns whether a long timer is in force, or was until this call.
 */
export async function useRestTimers(
  socket: string,
  timers: RestTimers,
  isDesired: boolean,
): Promise<boolean> {
  const answer = await askAdminSocket(socket, { prefix: "config diff" }).catch((error: unknown) => {
    if (!isMicrocephError(error, "CEPH_DAEMON_DOWN")) throw error;
    return null;
  });
  if (answer === null) return false;
  const { diff } = diffSchema.parse(answer);
  let isLong = false;
  for (const name of timers.options) {
    const { default: _default, final: _final, override, ...ofOwner } = diff[name] ?? {};
    const isSet = Number(override) === timers.seconds;
    const shouldBeSet = isDesired && Object.keys(ofOwner).length === 0 && (isSet || override === undefined);
    isLong ||= isSet || shouldBeSet;
    if (isSet && !shouldBeSet) await askAdminSocket(socket, { prefix: "config unset", var: name });
    if (isSet || !shouldBeSet) continue;
    await timers.beforeSet?.();
    await askAdminSocket(socket, { prefix: "config set", var: name, val: [String(timers.seconds)] });
  }
  return isLong;
}
