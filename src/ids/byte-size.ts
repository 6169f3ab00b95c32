const prefixes = ["", "k", "m", "g", "t", "p", "e"];

/** `base` applies to units without an `i`, and `bare` is the unit of a number that has none. */
function parseSize(text: string, base: 1000 | 1024, bare: string): number | undefined {
  const pattern = /^([+-]?(?:[0-9]{1,32}(?:\.[0-9]{0,18})?|\.[0-9]{1,18})) ?(?:([kmgtpe])(i)?)?(b)?$/i;
  const [, number, prefix, binary, bytes] = pattern.exec(text.trim()) ?? [];
  if (number === undefined) return undefined;
  const power = prefixes.indexOf((prefix ?? (bytes === undefined ? bare : "")).toLowerCase());
  return Number(number) * (binary === undefined ? base : 1024) ** power;
}

/**
 * A size as people type it, in whole bytes: `4G`, `4g`, `4GB`, `4GiB`, `1.5 G`. All units are powers of two, as Ceph reads
 * them in its options (strict_iecstrtoll). `bare` is the unit of a number without one. Undefined if the text is not a size.
 */
export function byteSize(text: string, bare = ""): number | undefined {
  const bytes = /^\s*[+-]/.test(text) ? undefined : parseSize(text, 1024, bare);
  return bytes === undefined ? undefined : Math.floor(bytes);
}

/**
 * A size as MicroCeph reads it in disk expressions and `--db-size`: `4G` and `4GB` are powers of ten, and `4GiB` is a
 * power of two. The result may be negative or fractional. Undefined if the text is not a size.
 */
export function decimalSize(text: string): number | undefined {
  return parseSize(text, 1000, "");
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
