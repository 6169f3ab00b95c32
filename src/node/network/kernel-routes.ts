import { readFileSync } from "node:fs";
import { subnetOf } from "#mesh/membership/cidr.ts";

export interface KernelRoute {
  readonly interface: string;
  /** Destination in canonical form, such as 10.0.0.0/24. */
  readonly subnet: string;
  readonly metric: number;
}

/** The kernel's routes (fib_trie.c, route.c), in the order in which it prefers routes with equal metrics. */
export function readRoutes(directory = "/proc/net"): KernelRoute[] {
  const four = rowsOf(`${directory}/route`).flatMap(([name, destination, , , , , metric, mask]) => {
    if (!name || !destination || !mask || name === "Iface") return [];
    const prefix = Number.parseInt(mask, 16).toString(2).replaceAll("0", "").length;
    // The kernel prints the address as a number in host byte order, which is little-endian on all our architectures.
    return routeOf(name, `${Buffer.from(destination, "hex").reverse().join(".")}/${prefix}`, Number(metric));
  });
  const six = rowsOf(`${directory}/ipv6_route`).flatMap(([destination, prefix, , , , metric, , , , name]) => {
    // Skip the routes of the loopback interface. The kernel lists its catch-all "unreachable" route there.
    if (!name || !destination || !prefix || !metric || name === "lo") return [];
    const cidr = `${destination.match(/.{4}/g)?.join(":")}/${Number.parseInt(prefix, 16)}`;
    return routeOf(name, cidr, Number.parseInt(metric, 16));
  });
  return [...four, ...six];
}

/** Interfaces with an IPv4 default route, or with an IPv6 default route if there is none for IPv4. */
export function defaultRouteInterfaces(routes: readonly KernelRoute[]): Set<string> {
  const namesFor = (all: string): string[] =>
    routes.flatMap((one) => (one.subnet === all ? one.interface : []));
  const four = namesFor("0.0.0.0/0");
  return new Set(four.length > 0 ? four : namesFor("::/0"));
}

/** The interface through which the kernel reaches the subnet of this address; undefined without such a route. */
export function preferredInterface(routes: readonly KernelRoute[], cidr: string): string | undefined {
  const subnet = subnetOf(cidr)?.text;
  return routes.filter((route) => route.subnet === subnet).sort((a, b) => a.metric - b.metric)[0]?.interface;
}

function routeOf(name: string, cidr: string, metric: number): KernelRoute[] {
  const subnet = subnetOf(cidr);
  return subnet === undefined ? [] : [{ interface: name, subnet: subnet.text, metric }];
}

function rowsOf(file: string): string[][] {
  try {
    return readFileSync(file, "utf8")
      .split("\n")
      .map((line) => line.trim().split(/\s+/));
  } catch {
    // The IPv6 table is missing where IPv6 is disabled.
    return [];
  }
}
