import { readFileSync } from "node:fs";
import { addressBytes } from "#ids/address.ts";

/** IFA_F_DEPRECATED in linux/if_addr.h: new connections should use another source address (RFC 4862 section 5.5.4). */
const deprecatedFlag = 0x20;
/** IFA_F_TEMPORARY: a privacy address, which the kernel replaces every day (RFC 8981). */
const temporaryFlag = 0x01;

/** Returns whether an IPv6 address of an interface is deprecated. */
export type IsDeprecated = (interfaceName: string, address: string) => boolean;

const table = "/proc/net/if_inet6";

export function readDeprecated(file = table): IsDeprecated {
  return readFlagged(deprecatedFlag, file);
}

/** Like `readDeprecated`, but also matches temporary addresses, which will soon be deprecated. */
export function readExpiring(file = table): IsDeprecated {
  return readFlagged(deprecatedFlag | temporaryFlag, file);
}

/**
 * Parses the kernel's table (`if6_seq_show`), whose columns are address, index, prefix length, scope, flags and name.
 */
function readFlagged(mask: number, file: string): IsDeprecated {
  const found = new Set<string>();
  try {
    for (const line of readFileSync(file, "utf8").split("\n")) {
      const [address, , , , flags = "0", name] = line.trim().split(/\s+/);
      if ((Number.parseInt(flags, 16) & mask) !== 0) found.add(`${name} ${address}`);
    }
  } catch {
    // A kernel without IPv6 has no /proc/net/if_inet6, so no address is flagged.
  }
  return (interfaceName, address) =>
    found.size > 0 &&
    found.has(`${interfaceName} ${Buffer.from(addressBytes(address) ?? []).toString("hex")}`);
}
