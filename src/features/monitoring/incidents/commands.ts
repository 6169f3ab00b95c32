import { type CliCommand, command } from "#cli/command.ts";
import { osdClient } from "#features/storage/disks/osd-client.ts";
import { osdNumber } from "#features/storage/disks/osd-number.ts";
import type { LocatedDisk } from "./contract.ts";

export const commands: CliCommand[] = [
  command("disk locate", "Blink the LED of an OSD's disk, if its enclosure has one")
    .argument(
      "<osd>",
      "the OSD, as osd.N or N; it can be on any node. The command works even if the OSD's disk has failed",
      osdNumber,
    )
    .option("--off", "switch the LED off again")
    .run(async (session, osd, { off }) => {
      const client = await osdClient(session, osd);
      await session.print(client.locateDisk({ osdid: osd, on: !off }), locatedText);
    }),

  command(
    "disk accept",
    "Accept a disk's present SMART values, so that only a change counts as a sign of failure",
  )
    .argument("<serial>", "the serial number of the disk")
    .option("--target <node>", "the node with the disk (default: this node)")
    .run(async (session, serial, { target }) => {
      await session.print(
        session.client.withTarget(target).acceptDisk({ serial }),
        ({ accepted }) => `Accepted these values. A change is reported again.\n  ${accepted.join("\n  ")}\n`,
      );
    }),
];

function locatedText({ osd, node, on, disks }: LocatedDisk): string {
  const names = disks
    .map(({ name, serial }) => (serial === "" ? name : `${name} (serial ${serial})`))
    .join(", ");
  return on
    ? `The LED of ${names} in ${node} is blinking. To switch it off, run: microceph disk locate ${osd} --off\n`
    : `The LED of ${names} in ${node} is off.\n`;
}
