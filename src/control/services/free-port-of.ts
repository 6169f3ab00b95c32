import { MicrocephError } from "../../errors/microceph-error.ts";
import type { Handle } from "../../ids/ids.ts";
import { assertPortFree } from "../../process/free-port.ts";

/**
 * Throws PORT_IN_USE with a message that names the host, because the journal records it as the reason for the refusal.
 */
export async function assertPortFreeOn(
  handle: Handle,
  port: number,
  addresses?: readonly string[],
): Promise<void> {
  await assertPortFree(port, addresses).catch((error: unknown) => {
    throw new MicrocephError("PORT_IN_USE", `another program on ${handle} listens on port ${port}`, {
      cause: error,
      data: { node: handle, port },
    });
  });
}
