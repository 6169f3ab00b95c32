import { smallestOsdBytes } from "#ceph/daemons/osd/osd-size.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { decimalSize } from "#ids/byte-size.ts";

/** A disk that `capacity --add` pretends to add. */
export interface NewDisk {
  /** The node as the user typed it. */
  readonly node: string;
  readonly bytes: number;
  readonly deviceClass: string | null;
}

/** CRUSH weights are 16.16 fixed-point numbers of TiB, and Ceph refuses a device weight above 1000. */
const largestBytes = 1000 * 2 ** 40;
const mostDisks = 64;

/**
 * Parses `NODE=SIZE[:CLASS]`; one text may list several, separated by commas. `4T` and `4TB` are powers of ten, as on
 * a disk's label, and `4Ti` and `4TiB` are powers of two. Throws USAGE.
 */
export function parseNewDisks(texts: readonly string[]): NewDisk[] {
  const disks = texts.flatMap((text) => text.split(/[,;](?=[^,;]*=)/).flatMap(parseOne));
  if (disks.length > mostDisks) throw new MicrocephError("USAGE", `--add takes at most ${mostDisks} disks`);
  return disks;
}

function parseOne(text: string): NewDisk[] {
  const refuse = (reason: string): never => {
    throw new MicrocephError("USAGE", `cannot add "${text.trim().slice(0, 80)}": ${reason}`, {
      hint: "Write NODE=SIZE, for example `--add n2=4T`, `--add n2=2x500GiB` or `--add n2=1.5TB:ssd`.",
    });
  };
  const match =
    /^\s*([^=]*[^=\s])\s*=\s*(?:([1-9][0-9]?) ?[x*\u00d7] ?)?([^:]+?)\s*(?::\s*([\w-]{1,64})\s*)?$/.exec(
      text,
    );
  if (match === null) return refuse("it is not of the form NODE=SIZE or NODE=SIZE:CLASS");
  const [, node = "", count = "1", size = "", deviceClass = null] = match;
  // `1,5T` has a decimal comma. `4,000G` could be either 4 or 4000, so it stays invalid.
  const bytes = decimalSize(size.replace(/^(\d+),(\d{1,2})(?!\d)/, "$1.$2"));
  if (bytes === undefined) return refuse(`"${size.slice(0, 40)}" is not a size`);
  if (bytes < smallestOsdBytes) {
    return refuse(
      /[a-z]/i.test(size) ? "an OSD needs at least 512 MiB" : "the size needs a unit such as G or T",
    );
  }
  if (bytes > largestBytes) return refuse("Ceph supports no disk larger than 1000 TiB");
  return Array.from({ length: Number(count) }, () => ({ node, bytes: Math.floor(bytes), deviceClass }));
}
