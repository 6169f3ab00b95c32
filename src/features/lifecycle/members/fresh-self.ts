import type { SelfStatus } from "#api/contract/mesh-status.ts";
import type { Session } from "#cli/session.ts";
import { MicrocephError } from "#errors/microceph-error.ts";

/** Milliseconds until the daemon must have started anew, and between two looks. */
const restartMs = 60_000;
const pollIntervalMs = 200;

/** The node once its daemon has started anew. Throws NOT_READY when that does not come. */
export async function freshSelf(session: Session, former: string): Promise<SelfStatus> {
  const { client, io } = session;
  const startedAt = io.now();
  for (;;) {
    const self = await client.mesh().then(
      (status) => status.self,
      () => null,
    );
    if (self !== null && self.id !== former) return self;
    if (io.signal.aborted)
      throw new MicrocephError("CANCELLED", "stopped waiting; the reset continues in the background");
    if (io.now() - startedAt > restartMs)
      throw new MicrocephError("NOT_READY", "the daemon has not restarted yet");
    await io.pause(pollIntervalMs);
  }
}
