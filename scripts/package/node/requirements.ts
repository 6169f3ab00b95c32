// runtime/elf.ts needs readelf, which the build only has after it has downloaded Debian's packages. An unsuitable Node.js
// must be refused before that, so this file reads the few fields itself. elf(5) describes them.

/** What an executable requires of the machine that runs it. */
export interface Requirements {
  /** The field `e_machine`, which names the processor. */
  readonly machine: number;
  /** The path of the dynamic loader. */
  readonly loader: string;
  readonly libraries: readonly string[];
  /** The symbol versions that those libraries must define, such as `GLIBC_2.28`. */
  readonly symbolVersions: readonly string[];
}

/** The magic number, followed by the marks for 64 bits and for little-endian numbers. */
const identification = "\x7fELF\x02\x01";
const [dynamicSection, versionNeedsSection] = [6, 0x6ffffffe];
const interpreterSegment = 3;
const neededTag = 1;

/** Returns null unless `file` is a complete, dynamically linked executable for a 64-bit little-endian processor. */
export function readRequirements(file: Buffer): Requirements | null {
  if (file.toString("latin1", 0, identification.length) !== identification) return null;
  try {
    return parse(file);
  } catch (error) {
    // The file is truncated.
    if (error instanceof RangeError) return null;
    throw error;
  }
}

function parse(file: Buffer): Requirements | null {
  const u16 = (at: number): number => file.readUInt16LE(at);
  const u32 = (at: number): number => file.readUInt32LE(at);
  const u64 = (at: number): number => Number(file.readBigUInt64LE(at));
  const text = (at: number): string => file.toString("latin1", at, file.indexOf(0, at));
  const table = (start: number, size: number, length: number): number[] =>
    Array.from({ length }, (_, index) => start + index * size);
  /** In a linked list, each entry has the distance to its successor at the offset `next`. */
  const list = (at: number, next: number): number[] =>
    u32(at + next) === 0 ? [at] : [at, ...list(at + u32(at + next), next)];

  const interpreter = table(u64(32), u16(54), u16(56)).find((at) => u32(at) === interpreterSegment);
  const sections = table(u64(40), u16(58), u16(60)).map((at) => ({
    type: u32(at + 4),
    start: u64(at + 24),
    size: u64(at + 32),
    link: u32(at + 40),
  }));
  const dynamic = sections.find(({ type }) => type === dynamicSection);
  const strings = dynamic && sections[dynamic.link];
  if (interpreter === undefined || dynamic === undefined || strings === undefined) return null;
  return {
    machine: u16(18),
    loader: text(u64(interpreter + 8)),
    libraries: table(dynamic.start, 16, dynamic.size / 16)
      .filter((at) => u64(at) === neededTag)
      .map((at) => text(strings.start + u64(at + 8))),
    symbolVersions: sections
      .filter(({ type }) => type === versionNeedsSection)
      .flatMap(({ start }) => list(start, 12))
      .flatMap((library) => list(library + u32(library + 8), 12))
      .map((at) => text(strings.start + u32(at + 8))),
  };
}
