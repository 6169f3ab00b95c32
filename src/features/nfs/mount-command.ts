import { shellWord } from "../../ids/shell-word.ts";

/** What a client types to mount an export at the gateway `nfs://HOST:PORT`. */
export function mountCommand(gateway: string, pseudoPath: string): string {
  const { hostname, port } = new URL(gateway);
  const at = port === "" || port === "2049" ? "" : `-o port=${port} `;
  return `mount -t nfs4 ${at}${shellWord(`${hostname}:${pseudoPath}`)} /mnt`;
}
