import { MicrocephError } from "#errors/microceph-error.ts";
import { byteSize } from "#ids/byte-size.ts";

/** What `disk add` takes: a block device, or loop files of one size. No schema library: the CLI uses it too. */
export type DiskSpec =
  | { readonly kind: "device"; readonly path: string }
  | { readonly kind: "loop"; readonly sizeBytes: number; readonly count: number };

/** Below, too much of the OSD goes to its database's log; the disks' own limit is the same. */
const smallestLoopBytes = 2 ** 30;
const largestLoopBytes = 64 * 2 ** 40;
const mostLoops = 100;

export function refuse(message: string): never {
  throw new MicrocephError("USAGE", message);
}

/** Parse one disk argument. Throws USAGE with what is wrong with it. */
export function parseDiskSpec(spec: string): DiskSpec {
  if (!/^loop *(,|$)/.test(spec)) {
    const printable = [...spec].every((character) => character >= " " && character !== "\u007f");
    if (!/^\/.+/.test(spec) || !printable || spec.length > 1024) {
      refuse(
        `"${spec.slice(0, 80)}" is neither the absolute path of a block device nor loop,SIZE,COUNT (for example loop,4G,3)`,
      );
    }
    return { kind: "device", path: spec };
  }
  const [, size = "", number = "1"] = /^loop *,([^,]*)(?:, *([0-9]+) *)?$/.exec(spec) ?? [];
  const bytes = byteSize(size, "m");
  if (bytes === undefined)
    refuse(
      `"${spec.slice(0, 80)}" is not of the form loop,SIZE,COUNT; for example, loop,4G,3 creates three loop files of 4 GiB`,
    );
  const sizeBytes = Math.floor(bytes / 2 ** 20) * 2 ** 20;
  const count = Number(number);
  if (!(sizeBytes >= smallestLoopBytes && sizeBytes <= largestLoopBytes)) {
    refuse(
      `${size.trim()}${/[0-9]$/.test(size.trim()) ? "M" : ""} is not a valid loop file size: use a size from 1G to 64T`,
    );
  }
  if (!(count >= 1 && count <= mostLoops))
    refuse(`${number} is not a valid number of loop files: use a number from 1 to ${mostLoops}`);
  return { kind: "loop", sizeBytes, count };
}

/** Parse all arguments of one `disk add`: devices, or one loop spec alone. Throws USAGE. */
export function parseDiskSpecs(specs: readonly string[]): readonly DiskSpec[] {
  if (specs.length === 0) refuse("no disk was specified");
  const parsed = specs.map(parseDiskSpec);
  if (parsed.length > 1 && parsed.some((spec) => spec.kind === "loop")) {
    refuse("loop files cannot be combined with other disks in one command");
  }
  if (new Set(specs).size !== specs.length) refuse("the same disk is specified twice");
  return parsed;
}
