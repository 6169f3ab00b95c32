import { byteSize, formatBytes } from "../../ids/byte-size.ts";

/** A term matches only as a word of its own, and not within a name or a path such as `host-2` or `/osd.3/`. */
const term = (pattern: string): RegExp => new RegExp(`(?<![\\w./-])${pattern}(?![\\w/-])`, "g");

const plainTerms: readonly (readonly [RegExp, string])[] = [
  [/OSD's disk/g, "disk"],
  [/The OSD starts by itself when the disk is back/g, "It starts by itself when it is back"],
  [/ \(placement groups? [^)]*\)/g, ""],
  [/these placement groups/g, "the damaged copies"],
  [/\b([Aa]) scrub\b/g, "$1 routine check"],
  [/^The full ratio is raised from .+ until /, "The disks' reserve is released until "],
  [/to restore the ratio early/, "to end this early"],
  [/^(?:mon|mgr|mds|client)\.\S+(?= on \S+ has crashed)/, "A storage service"],
  [/\bA daemon that crashes/, "A service that crashes"],
  [
    /^The cluster has fewer than three monitors, so Ceph pauses (.+) while a monitor restarts/,
    "All access pauses $1",
  ],
  [term("osd\\.(\\d+)"), "disk $1"],
  [term("([Aa])n OSD"), "$1 disk"],
  [term("OSD(s?)"), "disk$1"],
  [term("Host(s?)"), "Node$1"],
  [term("(?:host|member)(s?)"), "node$1"],
  [term("([Tt]he|its) ingress"), "$1 virtual IP service"],
  [term("replicas"), "copies"],
  [term("replica"), "copy"],
  [/(?<=^|\. )Ceph(?= (?:cannot|will|restores|is restoring|has restored)\b)/g, "The cluster"],
  [/because Ceph has no/g, "because the cluster has no"],
  [/^disk /, "Disk "],
];

/** Translates a sentence of the daemon into the page's terms. Commands in backticks are left as they are. */
export function plainWords(text: string): string {
  const translate = (part: string): string =>
    plainTerms.reduce((result, [pattern, plain]) => result.replace(pattern, plain), part);
  return text
    .split("`")
    .map((part, at) => (at % 2 === 0 ? translate(part) : part))
    .join("`");
}

/** A size with at most one decimal, such as `1.9 TiB` or `500 GiB`. */
export function size(bytes: number): string {
  return formatBytes(bytes).replace(/^\d+\.\d+/, (number) => String(Number(Number(number).toFixed(1))));
}

/** A size that the user has typed; undefined if it is not one. The unit is required, because 500 bytes is never meant. */
export function typedSize(text: string): number | undefined {
  return /\d ?[kmgtpe]/i.test(text) ? byteSize(text) || undefined : undefined;
}

/** A time of the API, in the browser's time zone and language. */
export function localTime(time: string): string {
  return new Date(time).toLocaleString(undefined, { dateStyle: "medium", timeStyle: "short" });
}
