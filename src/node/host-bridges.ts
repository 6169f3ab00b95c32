import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";

const systemDirectory = "/sys/class/net";

/**
 * Whether an interface is a bridge with nothing but containers or virtual machines of this host behind it, such as those
 * of Docker, libvirt and LXD. Their addresses are the same on every host that has them, and lead nowhere else.
 */
export function isHostOnlyBridge(name: string, directory = systemDirectory): boolean {
  const home = join(directory, name);
  if (!existsSync(join(home, "bridge"))) return false;
  try {
    return readdirSync(join(home, "brif")).every((port) => !leadsOut(join(directory, port)));
  } catch {
    // Without a list of its ports it may lead anywhere.
    return false;
  }
}

/**
 * Whether a port of a bridge is more than one end of a virtual cable (veth, tap): a device, something on top of another
 * interface, or of a kind that the kernel names (vlan, bond, vxlan …).
 */
function leadsOut(port: string): boolean {
  if (existsSync(join(port, "device"))) return true;
  if (readdirSync(port).some((entry) => entry.startsWith("lower_"))) return true;
  return /^DEVTYPE=/m.test(readFileSync(join(port, "uevent"), "utf8"));
}
