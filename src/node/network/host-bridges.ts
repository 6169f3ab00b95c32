import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const systemDirectory = "/sys/class/net";

/**
 * Whether an interface is a bridge that connects only this host's containers or virtual machines, as the
 * bridges of Docker, libvirt and LXD do. Such a bridge has the same address on many hosts, and does not lead to
 * other hosts.
 */
export function isHostOnlyBridge(name: string, directory = systemDirectory): boolean {
  const home = join(directory, name);
  if (!existsSync(join(home, "bridge"))) return false;
  try {
    return readdirSync(join(home, "brif")).every((port) => !leadsOut(join(directory, port)));
  } catch {
    // If the ports cannot be listed, the bridge may lead to other hosts.
    return false;
  }
}

/**
 * Whether a port of a Linux bridge can lead to other hosts. This is true of a physical device, of an interface that is
 * stacked on another interface, and of any interface with a DEVTYPE (vlan, bond, vxlan …). It is false for veth and tap
 * interfaces.
 */
function leadsOut(port: string): boolean {
  if (existsSync(join(port, "device"))) return true;
  if (readdirSync(port).some((entry) => entry.startsWith("lower_"))) return true;
  return /^DEVTYPE=/m.test(readFileSync(join(port, "uevent"), "utf8"));
}
