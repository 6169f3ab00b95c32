import { readFileSync } from "node:fs";
import { join } from "node:path";
import { addressBytes } from "#ids/address.ts";

/**
 * Maps `NAME GROUP` to the interface's index, for each multicast group that an interface has joined. `GROUP` is
 * hexadecimal.
 */
export type JoinedGroups = ReadonlyMap<string, number>;

/** Reads the kernel's tables of multicast groups. Returns null if they cannot be read. */
export function readJoinedGroups(directory = "/proc/net"): JoinedGroups | null {
  const groups = new Map<string, number>();
  try {
    // Each interface has a line with its index and name, followed by its groups as little-endian numbers.
    const devices = readFileSync(join(directory, "igmp"), "utf8").split(/^(?=\d)/m);
    for (const device of devices) {
      const [, index, name] = /^(\d+)\s+([^\s:]+)/.exec(device) ?? [];
      for (const [, group = ""] of device.matchAll(/^\t+([0-9A-F]{8}) /gm)) {
        groups.set(`${name} ${Buffer.from(group, "hex").reverse().toString("hex")}`, Number(index));
      }
    }
    for (const line of readFileSync(join(directory, "igmp6"), "utf8").split("\n")) {
      const [index, name, group] = line.split(/\s+/);
      if (group !== undefined) groups.set(`${name} ${group}`, Number(index));
    }
  } catch (error) {
    // A kernel without IPv6 has no /proc/net/igmp6. The IPv4 groups alone are then a valid result.
    if (groups.size === 0 || (error as NodeJS.ErrnoException).code !== "ENOENT") return null;
  }
  return groups;
}

/**
 * A socket's membership of a multicast group. Linux ties the membership to the interface's index, which changes if a
 * bridge or VLAN is recreated, even with the same name and addresses. The socket then receives nothing more, and gets
 * no error until it sends a packet.
 */
export class GroupMembership {
  readonly #key: string;
  readonly #index: number | undefined;

  /** @param groups the kernel's multicast groups, as read just after the socket joined `group` */
  constructor(interfaceName: string, group: string, groups: JoinedGroups | null) {
    // Node.js lists an address alias, such as `eth0:1`, as a separate interface. The kernel's tables use the name of
    // the device, `eth0`.
    const [device] = interfaceName.split(":");
    this.#key = `${device} ${Buffer.from(addressBytes(group) ?? []).toString("hex")}`;
    this.#index = groups?.get(this.#key);
  }

  /** Whether the socket must be reopened. False if the kernel's tables have never shown the membership. */
  isLost(groups: JoinedGroups | null): boolean {
    return this.#index !== undefined && groups !== null && groups.get(this.#key) !== this.#index;
  }
}
