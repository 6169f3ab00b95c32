import { MicrocephError } from "../../errors/microceph-error.ts";
import type { Handle } from "../../ids/ids.ts";
import { assertPortFree } from "../../process/free-port.ts";

/**
 * Throws PORT_IN_USE if another program listens on the port. The message names the host, because the journal records
 * the message as the reason why the deployment was abandoned.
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
