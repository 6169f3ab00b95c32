import { isIPv6 } from "node:net";
import { subnetOf } from "../membership/cidr.ts";

/**
 * The key by which a client is rate-limited: its IPv4 address, its link-local IPv6 address, or the /64 of any other
 * IPv6 address.
 */
export function rateKey(address: string): string {
  const [ip = ""] = address.split("%");
  if (!isIPv6(ip) || ip.toLowerCase().startsWith("fe80:")) return ip;
  return subnetOf(`${ip}/64`)?.text ?? ip;
}
