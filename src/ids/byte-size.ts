const units = ["", "k", "m", "g", "t", "p", "e"];

/**
 * A size as people type it, in bytes: `4G`, `4g`, `4GB`, `4GiB`, `1.5 G`. All units are powers of two, as Ceph reads
 * them in its options (strict_iecstrtoll). `bare`: the unit of a number without one. Undefined when it is none.
 */
export function byteSize(text: string, bare = ""): number | undefined {
  const match = /^([0-9]{1,32}(?:\.[0-9]{1,18})?) ?(?:([kmgtpe])i?)?(b?)$/i.exec(text.trim());
  if (match === null) return undefined;
  const [, number, unit, bytes] = match;
  const power = units.indexOf((unit ?? (bytes === "" ? bare : "")).toLowerCase());
  return Math.floor(Number(number) * 1024 ** power);
}

const binaryUnits = ["B", "KiB", "MiB", "GiB", "TiB", "PiB", "EiB"];

/** A size for people: `0 B`, `20.00 GiB`. */
export function formatBytes(count: number, gap = " "): string {
  let value = count;
  let unit = 0;
  while (value >= 1024 && unit < binaryUnits.length - 1) {
    value /= 1024;
    unit += 1;
  }
  return `${unit === 0 ? value : value.toFixed(2)}${gap}${binaryUnits[unit]}`;
}
