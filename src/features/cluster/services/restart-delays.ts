import { messageOf } from "../../../errors/microceph-error.ts";
import type { PeerId } from "../../../ids/ids.ts";
import type { MemberContext } from "../../../node/member/member-context.ts";
import { placedOn } from "../../../node/services/placed-report.ts";

/** Returns a warning, without a final full stop, for each affected service whose move or restart causes a long pause. */
export async function restartDelays(
  cluster: MemberContext,
  isAffected: (host: PeerId) => boolean,
  signal: AbortSignal,
): Promise<string[]> {
  const { kinds, deps } = cluster.deps.cephNode;
  const delays = kinds.services.flatMap((kind) =>
    placedOn(cluster, kind).map(async ([{ id, name }, daemon]) => {
      if (daemon === undefined || !isAffected(id)) return null;
      return kind.restartDelay?.(daemon.config, deps).catch((error: unknown) => {
        signal.throwIfAborted();
        return `The clients of the ${kind.title} on ${name} could not be listed, so their pause is unknown: ${messageOf(error)}`;
      });
    }),
  );
  return (await Promise.all(delays)).flatMap((delay) => delay ?? []);
}
