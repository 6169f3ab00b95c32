import { isIP } from "node:net";
import type { Session } from "#cli/session.ts";
import { MicrocephError } from "#errors/microceph-error.ts";

const purpose = "A virtual IP keeps your shares available at the same address when a host fails.\n";
const dhcpWarning = "The address must be outside the range that your router assigns by DHCP.\n";

interface Dialogue extends Pick<Session, "io" | "format"> {
  readonly client: {
    ingress(): Promise<{ readonly wanted: object | null }>;
    shares(): Promise<readonly unknown[]>;
    suggestVirtualIp(): Promise<{ readonly suggestion: string | null }>;
  };
}

export interface VirtualIpChoice {
  readonly vip?: string | undefined;
  /** Text to show after the share has been created. */
  readonly advice?: string;
}

/**
 * Offers a virtual IP before the first share of a cluster that has none. Only the user knows the router's DHCP range,
 * so without a terminal the address is merely suggested. Throws CANCELLED.
 */
export async function chooseVirtualIp({ client, io, format }: Dialogue): Promise<VirtualIpChoice> {
  if ((await client.ingress()).wanted !== null || (await client.shares()).length > 0) return {};
  const { suggestion } = await client.suggestVirtualIp();
  const found = suggestion === null ? "" : `No host on the network answers at ${suggestion}. `;
  if (io.isInteractive !== true || format !== "table") {
    if (suggestion === null) return {};
    return {
      advice: `\n${found}${dhcpWarning}If the address is outside that range, make it the virtual IP:\n  microceph enable ingress --vip ${suggestion}\n`,
    };
  }
  io.stderr.write(`${purpose}${found}${dhcpWarning}`);
  const fallback = suggestion ?? "none";
  for (;;) {
    const typed = await io.ask(`Virtual IP, or 'none' [${fallback}]: `);
    if (typed === null || io.signal.aborted) throw new MicrocephError("CANCELLED", "no share was created");
    const answer = typed.trim().replace(/^(y|yes)?$/i, fallback);
    if (/^(n|no|none)$/i.test(answer)) return {};
    if (isIP(answer.replace(/\/\d+$/, "")) !== 0) return { vip: answer };
    io.stderr.write("Type an IP address such as 192.0.2.10, or 'none'.\n");
  }
}
