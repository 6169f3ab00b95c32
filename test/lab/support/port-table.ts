import { readFileSync } from "node:fs";

export interface PortRow {
  /** `tcp`, `udp`, or the number of an IP protocol. */
  readonly protocol: string;
  /** Ports and ranges such as `6800-7568`. Empty for an IP protocol. */
  readonly ports: readonly string[];
}

/** The manual's table of ports. */
export function portTable(): PortRow[] {
  const page = readFileSync(new URL("../../../docs/reference/microcephd.md", import.meta.url), "utf8");
  const rows = page.matchAll(/^\| (?:([\d, to]+)\/(tcp|udp)|IP protocol (\d+)) \|/gm);
  return [...rows].map(([, ports, transport, number]) => ({
    protocol: transport ?? number ?? "",
    ports: ports?.replace(" to ", "-").split(", ") ?? [],
  }));
}
