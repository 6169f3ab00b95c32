// A masquerading rule for a client's subnet, such as Docker's or a VPN's, also matches the relay's connections from that
// client's address, and breaks them. NAT does not apply to packets that are exempt from connection tracking.

import { readFileSync } from "node:fs";
import { isIPv6 } from "node:net";
import type { DaemonDeps } from "#ceph/daemons/deps.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";

type Deps = Pick<DaemonDeps, "run" | "log">;

const table = "table inet microceph-relay";
const removal = `add ${table}; delete ${table}`;

/** Exempts the connections from other addresses to the gateway's ports at a loopback address. Idempotent. */
export async function exemptFromNat(deps: Deps, loopback: string, ports: readonly number[]): Promise<void> {
  const ip = isIPv6(loopback) ? "ip6" : "ip";
  const rules = ports.flatMap((port) => [
    `${ip} daddr ${loopback} ${ip} saddr != ${loopback} tcp dport ${port} notrack`,
    `${ip} saddr ${loopback} ${ip} daddr != ${loopback} tcp sport ${port} notrack`,
  ]);
  const present = await nft(deps, `list ${table}`);
  if (rules.every((rule) => present?.includes(rule))) return;
  const chain = `chain output { type filter hook output priority raw; ${rules.join("; ")}; }`;
  await nft(deps, `${removal}; ${table} { ${chain}; }`);
}

/**
 * False if the kernel tracks no connection, and therefore applies no NAT. While any NAT rule exists, the kernel tracks
 * all connections, including those between Ceph's daemons.
 */
export function mayMasquerade(): boolean {
  try {
    return readFileSync("/proc/sys/net/netfilter/nf_conntrack_count", "utf8") !== "0\n";
  } catch (error) {
    // The file is missing until the module for connection tracking is loaded.
    return (error as NodeJS.ErrnoException).code !== "ENOENT";
  }
}

/** Idempotent. */
export async function removeNatExemption(deps: Deps): Promise<void> {
  await nft(deps, removal);
}

/** Returns null if `nft` is missing or fails, because the relay needs it only on a host that masquerades. */
async function nft(deps: Deps, script: string): Promise<string | null> {
  try {
    return (await deps.run("nft", [script], { deadlineMs: 20_000 })).stdout;
  } catch (error) {
    if (!isMicrocephError(error)) throw error;
    deps.log.debug({ error: error.message }, "could not read or change the S3 relay's nftables rules");
    return null;
  }
}
