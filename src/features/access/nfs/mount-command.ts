import { shellWord } from "../../../ids/shell-word.ts";

/** What a client types to mount an export at the gateway `nfs://HOST:PORT`. */
export function mountCommand(gateway: string, pseudoPath: string): string {
  const { hostname, port } = new URL(gateway);
  // `timeo`, in tenths of a second, is also the interval of TCP keepalives. It lets a client notice a failover
  // soon, even if the successor's reset of its connection does not arrive.
  const options = `timeo=50${port === "" || port === "2049" ? "" : `,port=${port}`}`;
  return `mount -t nfs4 -o ${options} ${shellWord(`${hostname}:${pseudoPath}`)} /mnt`;
}
