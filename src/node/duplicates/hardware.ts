import { existsSync, readdirSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { z } from "zod";

/**
 * The identifiers that a hypervisor changes when it clones a machine. The host name and /etc/machine-id are on the
 * disk, so a clone has the same ones.
 */
export const hardwareSchema = z.object({ uuid: z.string(), macs: z.array(z.string()) });
export type Hardware = z.infer<typeof hardwareSchema>;

export function readHardware(): Hardware {
  const net = "/sys/class/net";
  const names = existsSync(net) ? readdirSync(net) : [];
  // Prefer the MAC addresses of network cards. A bridge's address may survive cloning, because systemd derives it from
  // the machine ID. Virtual interfaces are used only if there is no card, as in a container.
  const cards = names.filter((name) => existsSync(join(net, name, "device")));
  const macs = (cards.length > 0 ? cards : names)
    .map((name) => readAttribute(join(net, name, "address")))
    .filter((mac) => /^([0-9a-f]{2}:){5,}[0-9a-f]{2}$/.test(mac) && /[^0:]/.test(mac));
  return { uuid: readAttribute("/sys/class/dmi/id/product_uuid"), macs: macs.sort() };
}

/** Adding or removing one of several network cards does not make a different machine. */
export function isSameMachine(before: Hardware, now: Hardware): boolean {
  if (before.uuid !== now.uuid) return false;
  return before.macs.length === 0 || before.macs.some((mac) => now.macs.includes(mac));
}

function readAttribute(path: string): string {
  try {
    return readFileSync(path, "utf8").trim();
  } catch {
    return "";
  }
}
