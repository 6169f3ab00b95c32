import { isIP } from "node:net";
import type { PlacedReport } from "#api/contract/services.ts";
import { leaseText } from "#cli/service-commands.ts";
import type { Session } from "#cli/session.ts";
import { MicrocephError } from "#errors/microceph-error.ts";

const purpose = "A virtual IP keeps your shares available at the same address when a host fails.\n";
const dhcpWarning = "The address must be outside the range that your router assigns by DHCP.\n";

interface Client {
  ingress(): Promise<Pick<PlacedReport, "wanted">>;
  shares(): Promise<readonly unknown[]>;
  suggestVirtualIp(): Promise<{ readonly dhcp?: boolean | undefined; readonly suggestion: string | null }>;
}

export interface VirtualIpChoice {
  readonly vip?: string | undefined;
  /** True if the user was not asked, and should read `virtualIpOutcome` after the share has been created. */
  readonly isReported?: boolean;
}

/**
 * Asks for a virtual IP before the first share of a cluster that has none, and cannot lease one. Only the user knows
 * the router's DHCP range, so without a terminal the address is merely suggested afterwards. Throws CANCELLED.
 */
export async function chooseVirtualIp({
  client,
  io,
  format,
}: Pick<Session, "io" | "format"> & { readonly client: Client }): Promise<VirtualIpChoice> {
  if ((await client.ingress()).wanted !== null || (await client.shares()).length > 0) return {};
  if (format !== "table") return {};
  if (io.isInteractive !== true) return { isReported: true };
  const { dhcp, suggestion } = await client.suggestVirtualIp();
  if (dhcp) return { isReported: true };
  const found = suggestion === null ? "" : unusedText(suggestion);
  io.stderr.write(`${purpose}${found}${dhcpWarning}`);
  const fallback = suggestion ?? "none";
  for (;;) {
    const typed = await io.ask(`Virtual IP, or 'none' [${fallback}]: `);
    if (typed === null || io.signal.aborted) throw new MicrocephError("CANCELLED", "no share was created");
    const answer = typed.trim().replace(/^(y|yes)?$/i, fallback);
    if (/^(n|no|none)$/i.test(answer))
      return suggestion === null && typed.trim() === "" ? {} : { vip: "none" };
    if (isIP(answer.replace(/\/\d+$/, "")) !== 0) return { vip: answer };
    io.stderr.write("Type an IP address such as 192.0.2.10, or 'none'.\n");
  }
}

/** The address that the cluster has leased, or else the command that gives it a virtual IP. */
export async function virtualIpOutcome(client: Client): Promise<string> {
  const { wanted } = await client.ingress();
  if (wanted !== null) return leaseText(wanted);
  const { dhcp, suggestion } = await client.suggestVirtualIp();
  if (dhcp) return `\n${purpose}To lease one from your router:\n  microceph enable ingress --vip dhcp\n`;
  if (suggestion === null) return "";
  return `\n${unusedText(suggestion)}${dhcpWarning}If the address is outside that range, make it the virtual IP:\n  microceph enable ingress --vip ${suggestion}\n`;
}

function unusedText(address: string): string {
  return `No host on the network answers at ${address}. `;
}
