import { type Subnet, subnetCovers, subnetOf } from "#mesh/membership/cidr.ts";

export const maxClients = 64;
/** No client can connect from this address, because it is in the discard prefix (RFC 6666). */
export const nobody = "100::1";

export function admitsNobody(clients: readonly string[]): boolean {
  return clients.join() === nobody;
}

export function clientsText(clients: readonly string[]): string {
  return admitsNobody(clients) ? "no client at all" : clients.join(", ") || "all clients";
}

/** A list that admits only clients that both lists admit. An empty list admits everybody. */
export function commonClients(a: readonly string[], b: readonly string[]): string[] {
  if (a.length === 0 || b.length === 0) return [...a, ...b];
  if (a.join() === b.join()) return [...a];
  const within = (inner: readonly string[], outer: readonly string[]): string[] =>
    inner.filter((one) => outer.some((other) => covers(other, one)));
  const common = [...new Set([...within(a, b), ...within(b, a)])].sort().slice(0, maxClients);
  return common.length === 0 ? [nobody] : common;
}

/** Keeps the first spelling of each client. For example, `192.0.2.1/32` repeats `192.0.2.1`. */
export function distinctClients(clients: readonly string[]): string[] {
  const subnets = clients.map((client) => clientSubnet(client)?.text ?? client);
  return clients.filter((_, at) => subnets.indexOf(subnets[at] ?? "") === at);
}

function clientSubnet(client: string): Subnet | undefined {
  return subnetOf(client.includes("/") ? client : `${client}/${client.includes(":") ? 128 : 32}`);
}

function covers(outer: string, inner: string): boolean {
  const [wide, narrow] = [outer, inner].map(clientSubnet);
  return wide !== undefined && narrow !== undefined && subnetCovers(wide, narrow);
}
