import { once } from "node:events";
import { createServer, isIPv6, type Server } from "node:net";
import { MicrocephError } from "#errors/microceph-error.ts";

/**
 * Throws PORT_IN_USE when something listens on this TCP port already. The mesh opens its port only when this
 * node becomes a member: by then it is too late to refuse. `hosts`: only at these addresses.
 */
export async function assertPortFree(
  port: number,
  hosts: readonly string[] = ["0.0.0.0", "::"],
): Promise<void> {
  // Without IPv6 `::` cannot be listened on, and is not what would be in the way.
  for (const host of hosts) {
    if ((await listenError(host, port)) !== "EADDRINUSE") continue;
    const place = `${isIPv6(host) ? `[${host}]` : host}:${port}`;
    throw new MicrocephError("PORT_IN_USE", `${place} is in use`, { data: { address: host, port } });
  }
}

/** Whether this process runs as a user who may not listen on this TCP port, as in a container without privileges. */
export async function isPortForbidden(port: number): Promise<boolean> {
  return process.getuid?.() !== 0 && port < 1024 && (await listenError("127.0.0.1", port)) === "EACCES";
}

/** Whether a program on this host can listen at the address. */
export async function isLocalAddress(address: string): Promise<boolean> {
  return (await listenError(address, 0)) === undefined;
}

/** The end of the range of Ceph's daemons, which a firewall between members allows. Ceph fills it from the start. */
const ports = Array.from({ length: 16 }, (_, index) => 7568 - index);

/** Listens on a port for temporary use, and returns that port. Throws PORT_IN_USE. */
export async function listenInCephRange(server: Server, host: string): Promise<number> {
  for (const port of ports) {
    try {
      await once(server.listen({ host, port }), "listening");
      return port;
    } catch (error) {
      if ((error as NodeJS.ErrnoException).code !== "EADDRINUSE") throw error;
    }
  }
  throw new MicrocephError(
    "PORT_IN_USE",
    `the ports ${ports.at(-1)} to ${ports[0]} of ${host} are all in use`,
  );
}

/** The code of the error that listening meets; undefined when it works. */
function listenError(host: string, port: number): Promise<string | undefined> {
  const server = createServer();
  const { promise, resolve } = Promise.withResolvers<string | undefined>();
  server.once("error", (error: NodeJS.ErrnoException) => resolve(error.code ?? "unknown"));
  server.listen({ host, port, ipv6Only: true, exclusive: true }, () =>
    server.close(() => resolve(undefined)),
  );
  return promise;
}
