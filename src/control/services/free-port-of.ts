import { MicrocephError } from "#errors/microceph-error.ts";
import type { Handle } from "#ids/ids.ts";
import { assertPortFree, isPortForbidden } from "#process/free-port.ts";

/**
 * Throws PORT_IN_USE if another program listens on the port, and ADDRESS_UNAVAILABLE if only root may do so. The message
 * names the host, because the journal records the message as the reason why the deployment was abandoned.
 */
export async function assertPortFreeOn(
  handle: Handle,
  port: number,
  addresses?: readonly string[],
): Promise<void> {
  if (await isPortForbidden(port)) {
    throw new MicrocephError(
      "ADDRESS_UNAVAILABLE",
      `microcephd on ${handle} runs without root's privileges, so its services cannot listen on port ${port}`,
      { hint: "Enable the service again with a port above 1023.", data: { node: handle, port } },
    );
  }
  await assertPortFree(port, addresses).catch((error: unknown) => {
    throw new MicrocephError("PORT_IN_USE", `another program on ${handle} listens on port ${port}`, {
      cause: error,
      data: { node: handle, port },
    });
  });
}
