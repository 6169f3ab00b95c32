// The other members ask for these connections every few seconds, so they are read without starting `ss`.

import { readLargeFileIfPresent } from "../../../files/atomic-file.ts";
import { canonicalAddress } from "../../../ids/address.ts";
import { type ClientConnection, maxConnections } from "./contract.ts";

/** The own address and port, the peer's address and port, and the state: 01 is established, and 0A is listening. */
const socketLine = /^ *\d+: (\w+):(\w+) (\w+):(\w+) (01|0A) /gm;
const mappedIpv4Prefix = /^0{16}FFFF0000/;

/** The connections that clients have opened to an address of this host, from the kernel's tables (proc_net(5)). */
export async function clientConnections(address: string): Promise<ClientConnection[]> {
  // A kernel without IPv6 lacks the second table.
  const tables = await Promise.all(["/proc/net/tcp", "/proc/net/tcp6"].map(readLargeFileIfPresent));
  const sockets = [...tables.join("\n").matchAll(socketLine)];
  const ports = new Set(sockets.flatMap(([, , port, , , state]) => (state === "0A" ? [port] : [])));
  return sockets
    .filter(
      ([, own = "", port, , , state]) => state === "01" && ports.has(port) && addressOf(own) === address,
    )
    .slice(0, maxConnections)
    .map(([, , port = "", client = "", clientPort = ""]) => ({
      port: Number.parseInt(port, 16),
      client: addressOf(client),
      clientPort: Number.parseInt(clientPort, 16),
    }));
}

/**
 * The kernel prints words of 32 bits in host byte order, which is little-endian on all our architectures. A socket that
 * accepts both families shows an IPv4 address in its mapped form.
 */
function addressOf(hex: string): string {
  const bytes = Buffer.from(hex.replace(mappedIpv4Prefix, ""), "hex").swap32();
  if (bytes.length === 4) return bytes.join(".");
  return canonicalAddress(bytes.toString("hex").replace(/.{4}(?=.)/g, "$&:"));
}
