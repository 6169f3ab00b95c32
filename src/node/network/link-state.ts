import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const systemDirectory = "/sys/class/net";
/** IFF_UP of linux/if.h. */
const upFlag = 0x1;
/** ARPHRD_PPP and ARPHRD_NONE of linux/if_arp.h. WireGuard and tun devices have the second type. */
const tunnelTypes: readonly string[] = ["512", "65534"];

/** `off`: the interface is missing, is switched off, or has become a port of a bridge or bond. */
export type LinkState = "up" | "no-carrier" | "off";

/** The device name for an interface name that may be an alias: `eth0:1` gives `eth0`. */
export function deviceOf(name: string): string {
  return name.split(":")[0] ?? name;
}

export function linkState(name: string, directory = systemDirectory): LinkState {
  const home = join(directory, deviceOf(name));
  if ((Number(attribute(home, "flags")) & upFlag) === 0 || existsSync(join(home, "master"))) return "off";
  // Drivers that do not report a state, such as those of tunnels, have the state "unknown".
  return ["up", "unknown"].includes(attribute(home, "operstate")) ? "up" : "no-carrier";
}

export function isWireless(name: string): boolean {
  return /^DEVTYPE=wlan$/m.test(attribute(join(systemDirectory, deviceOf(name)), "uevent"));
}

/** Whether an interface is the local end of a VPN, such as WireGuard, Tailscale, OpenVPN or ZeroTier. */
export function isTunnel(name: string): boolean {
  const home = join(systemDirectory, deviceOf(name));
  return tunnelTypes.includes(attribute(home, "type")) || existsSync(join(home, "tun_flags"));
}

/**
 * The fastest physical network card that backs an interface, and the card's negotiated speed. For a bridge, a bond or a
 * VLAN, the cards are found through the `lower_*` links in sysfs. Null if no card reports a speed. Wi-Fi and virtio
 * cards never do.
 */
export function negotiatedLink(
  name: string,
  directory = systemDirectory,
): { readonly interface: string; readonly megabits: number } | null {
  const home = join(directory, deviceOf(name));
  if (existsSync(join(home, "device"))) {
    const megabits = Number(attribute(home, "speed"));
    return megabits > 0 ? { interface: deviceOf(name), megabits } : null;
  }
  const links = entries(home)
    .filter((entry) => entry.startsWith("lower_"))
    .flatMap((entry) => negotiatedLink(entry.slice("lower_".length), directory) ?? []);
  return links.sort((a, b) => b.megabits - a.megabits)[0] ?? null;
}

function entries(home: string): string[] {
  try {
    return readdirSync(home);
  } catch {
    return [];
  }
}

function attribute(home: string, name: string): string {
  try {
    return readFileSync(join(home, name), "utf8").trim();
  } catch {
    return "";
  }
}
