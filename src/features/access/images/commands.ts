import { type CliCommand, command } from "#cli/command.ts";
import { confirmOption, imageSize } from "#cli/option-values.ts";
import type { Table } from "#cli/render/table.ts";
import { bytes as bytesText, warningLines } from "#cli/render/words.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { outcomeOf } from "#features/outcomes.ts";
import type { ImageGrowth, ImageRow } from "./contract.ts";

const nameArgument = ["<image>", "POOL/NAME or POOL/NAMESPACE/NAME"] as const;

export const commands: CliCommand[] = [
  command("image", "List, enlarge and delete images (virtual disks); `connect` creates one for a client"),

  command("image list", "List the images of all pools, with their sizes and use").list(
    async ({ client, print }) => {
      const { images, unreadable } = await client.images();
      await print(images, imageTable);
      if (unreadable.length === 0) return;
      throw new MicrocephError(
        "NOT_READY",
        `the list is incomplete, because these pools could not be read: ${unreadable.join(", ")}`,
        { hint: "Run `microceph status` to see the cause." },
      );
    },
  ),

  command("image grow", "Enlarge an image, even while it is in use")
    .argument(...nameArgument)
    .requiredOption("--size <size>", "the new size, such as 50GiB; an image never shrinks", imageSize)
    .run(({ client, print }, name, { size }) => print(client.growImage({ name, size }), growthText)),

  command("image remove", "Delete an image and its snapshots; its backups are kept")
    .argument(...nameArgument)
    .option("--id <id>", "delete only the image with this ID, which may also be in RBD's trash")
    .option(confirmOption, "agree to delete all its data")
    .run(({ client, printResult }, name, { id, yesIReallyMeanIt: confirmed }) =>
      printResult(
        client.removeImage({ name, id, confirmed }),
        (result) => `${outcomeOf("removeImage", result, { name }).text}\n`,
      ),
    ),
];

function growthText(growth: ImageGrowth): string {
  const { text } = outcomeOf("growImage", growth, { name: growth.name, size: growth.bytes });
  const next = " To use the new space, enlarge the partition and the file system on the client.";
  return `${text}${next}\n${warningLines(growth.warnings)}`;
}

function imageTable(images: readonly ImageRow[]): Table {
  const sizeText = (bytes: number | null): string => (bytes === null ? "unknown" : bytesText(bytes));
  return {
    header: ["NAME", "SIZE", "USED", "CLIENTS", "ID"],
    rows: images.map(({ name, id, bytes, used_bytes, clients, in_trash }) => [
      in_trash ? `${name} (in the trash)` : name,
      ...[sizeText(bytes), sizeText(used_bytes), clients.join(", "), id],
    ]),
  };
}
