import { MicrocephError } from "#errors/microceph-error.ts";
import type { ClientRecord } from "#features/access/connect/records.ts";
import { originOf } from "#features/storage/snapshots/names.ts";
import { inTerminal, mayRun, mention, say, type Text, withCommand } from "#health/text.ts";
import { shortList } from "#ids/counted.ts";
import { shellWord } from "#ids/shell-word.ts";
import type { InspectedImage } from "./image-tasks.ts";

const mostNames = 5;

/** The uses of an image that the cluster has recorded, and that Ceph does not know. */
export interface RecordedUse {
  /** The client that `microceph connect` has set up to map this image. */
  readonly client: Pick<ClientRecord, "name"> | undefined;
  readonly isBeingRestored: boolean;
}

/** Throws IMAGE_IN_USE if anything needs the image. */
export function refuseNeededImage(image: InspectedImage, { client, isBeingRestored }: RecordedUse): void {
  const { name, hosts, clones, group } = image;
  const spec = shellWord(name);
  const refuse = (reason: string, hint: string | Text): never => {
    throw new MicrocephError("IMAGE_IN_USE", `the image ${name} ${reason}`, { hint });
  };
  // The mirror daemons have a mirrored image open, so this reason comes before the hosts.
  if (image.mirror === "copy")
    refuse("is a copy of another site's image", "To delete this copy, stop the mirroring at that site.");
  if (image.mirror === "primary") {
    refuse(
      "is mirrored to another site, which would delete its copy too",
      say`first stop the mirroring${withCommand("stopMirroringImage", { name })}. That command deletes the other site's copy, unless you have promoted it there`,
    );
  }
  if (isBeingRestored) refuse("is being restored from a snapshot", "Wait until the restore has ended.");
  if (hosts.length > 0) {
    refuse(
      `is open on ${shortList(hosts, mostNames)}`,
      "Stop the virtual machine that uses the image, or unmount and unmap the image. Ceph needs 30 seconds to notice that a machine is off.",
    );
  }
  // A client that is asleep or off has no image open, but needs it again afterwards.
  if (client !== undefined) {
    refuse(
      `belongs to the client ${client.name}`,
      say`first disconnect that client${withCommand("removeClient", { name: client.name })}`,
    );
  }
  if (clones.length > 0) {
    refuse(
      `holds the data of its clones: ${shortList(clones, mostNames)}`,
      say`delete each clone first, or make it independent${withCommand("rbd", { call: "flatten IMAGE" })}`,
    );
  }
  const backup = image.snapshots.find((snapshot) => originOf(snapshot) === "backup");
  if (backup !== undefined) {
    refuse(
      "is being backed up, or its last backup was interrupted",
      say`wait until the backup has ended. If none is running, start one${inTerminal(say`, or ${mayRun("open", { words: ["snapshot", "remove", `image:${name}`, backup, "--force", "--yes-i-really-mean-it"] })}`)}`,
    );
  }
  if (group !== null)
    refuse(
      `belongs to the RBD group ${group}`,
      say`first take it out${withCommand("rbd", { call: "group image remove" })}`,
    );
  if (image.isMigrating)
    refuse(
      "is being migrated",
      say`first ${mayRun("rbd", { call: `migration commit ${spec}` })} or ${mention("rbd", { call: `migration abort ${spec}` })}`,
    );
  if (image.isDeferred)
    refuse(
      "was moved to Ceph's trash with an expiry date",
      say`try again after that date, which ${mention("rbd", { call: "trash ls --long POOL" })} shows`,
    );
}
