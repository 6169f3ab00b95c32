// Which DHCP messages give the cluster an address that it may use.

import { MicrocephError } from "#errors/microceph-error.ts";
import { addressIn } from "#node/network/interface-facts.ts";
import type { DhcpAnswer, ExchangeMode, Grant } from "./dhcp-client.ts";

/** A router that has lost its leases can offer the addresses of several members in a row. */
const mostOffers = 4;

export interface LeaseFacts {
  /** A CIDR, or a comma-separated list of them. */
  readonly publicNetwork: string;
  /** The members' own addresses. */
  readonly hostAddresses: readonly string[];
  /** The present virtual IP, and whether a device that is not a member answers there. */
  readonly current: { readonly address: string; readonly isTaken: boolean } | null;
  readonly exchange: (mode: ExchangeMode, address?: string) => Promise<DhcpAnswer>;
  readonly isInUse: (address: string) => Promise<boolean>;
}

/** Leases the present address if the server agrees, and otherwise a new address. Throws NO_DHCP_LEASE. */
export async function obtainLease(facts: LeaseFacts): Promise<Grant> {
  const { publicNetwork, hostAddresses, current, exchange } = facts;
  const isAllowed = (address: string): boolean =>
    addressIn([address], publicNetwork) !== null && !hostAddresses.includes(address);
  const isUsable = (answer: DhcpAnswer | undefined): answer is Grant =>
    answer?.outcome === "granted" && isAllowed(answer.address);

  // A DISCOVER can lose the address: many servers ping it first, and the cluster itself answers.
  const kept =
    current !== null && !current.isTaken && isAllowed(current.address) ? current.address : undefined;
  let confirmed = kept === undefined ? undefined : await exchange("confirm", kept);
  if (isUsable(confirmed)) return confirmed;
  // Some servers refuse a REQUEST that they have no record of, but offer the same address.
  let offer = await nextOffer(facts, kept);
  // The server may have started between the two messages.
  if (confirmed?.outcome === "silent") confirmed = await exchange("confirm", kept);
  if (isUsable(confirmed)) return confirmed;

  for (let offers = 1; !isAllowed(offer.address) && offers < mostOffers; offers += 1)
    offer = await nextOffer(facts, neighbourOf(offer.address));
  if (!isAllowed(offer.address))
    throw noLease(`the DHCP server offers only ${offer.address}, which is the address of a member`);
  const isTaken = offer.address === current?.address ? current.isTaken : await facts.isInUse(offer.address);
  const answer = await exchange(isTaken ? "decline" : "acquire", offer.address);
  if (isUsable(answer)) return answer;
  throw noLease(`the DHCP server offered ${offer.address}, but then leased no usable address`);
}

/** The offer is not accepted. Throws NO_DHCP_LEASE unless it is in the public network. */
export async function nextOffer(
  { exchange, publicNetwork }: Pick<LeaseFacts, "exchange" | "publicNetwork">,
  preferred?: string,
): Promise<Grant> {
  const offer = await exchange("probe", preferred);
  if (offer.outcome !== "granted") throw noLease("no DHCP server answers");
  if (addressIn([offer.address], publicNetwork) !== null) return offer;
  throw noLease(
    `the DHCP server offers ${offer.address}, which is outside the members' network ${publicNetwork}`,
  );
}

function neighbourOf(address: string): string {
  return address.replace(/\d+$/, (last) => String((Number(last) + 1) % 256));
}

export function noLease(reason: string): MicrocephError {
  return new MicrocephError("NO_DHCP_LEASE", `could not lease a virtual IP: ${reason}`);
}
