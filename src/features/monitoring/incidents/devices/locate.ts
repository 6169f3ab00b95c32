import { realpath, writeFile } from "node:fs/promises";
import type { DeviceRecord } from "#ceph/daemons/osd/osd-device-records.ts";
import { MicrocephError, messageOf } from "#errors/microceph-error.ts";
import type { LocatedDisk } from "../contract.ts";

const ledFile = /\/enclosure\/[^/]+\/[^/]+\/locate$|\/leds\/[^/]+:enclosure:locate\/brightness$/;

/**
 * Switches the LED of each slot that holds data of an OSD. The slot is on record, so this also works for a disk that
 * has disappeared. Throws LOCATE_UNSUPPORTED with the disk's model and serial number.
 */
export async function switchLeds(
  { osd, node, on }: Pick<LocatedDisk, "osd" | "node" | "on">,
  records: readonly DeviceRecord[],
  sysDevices = "/sys/devices",
): Promise<LocatedDisk> {
  const disks = records.filter(({ role }) => role === "data");
  const refusal = (why: string): MicrocephError => {
    const labels = disks.map(({ name, model, serial }) =>
      [name, model || [], serial ? `serial number ${serial}` : "no serial number"].flat().join(", "),
    );
    const identity = labels.length === 0 ? "" : `. The disk is ${labels.join("; ")}`;
    return new MicrocephError(
      "LOCATE_UNSUPPORTED",
      `cannot switch the LED of osd.${osd} on ${node}: ${why}${identity}`,
      { data: { osd } },
    );
  };
  if (disks.length === 0) throw refusal("the OSD's disk has not been identified yet");
  for (const { led } of disks) {
    // The record is in the OSD's own directory, so it must not be able to direct a write elsewhere.
    const path = led === null ? "" : await realpath(led).catch(() => "");
    if (!path.startsWith(`${sysDevices}/`) || !ledFile.test(path)) {
      throw refusal("the disk is not in an enclosure or slot whose LED Linux can control");
    }
    await writeFile(path, on ? "1" : "0").catch((error: unknown) => {
      throw refusal(messageOf(error));
    });
  }
  return { osd, node, on, disks: disks.map(({ name, model, serial }) => ({ name, model, serial })) };
}
