const encoder = new TextEncoder();

/** The maximum sizes of a DNS label and a DNS name, in bytes (RFC 1035 section 2.3.4). */
export const maxLabelBytes = 63;
export const maxNameBytes = 255;

/** The name under which service types are listed (RFC 6763 section 9). */
export const serviceTypeDomain = "_services._dns-sd._udp.local";

export function byteLength(text: string): number {
  return encoder.encode(text).length;
}

/** Converts only ASCII letters to lower case, which is how DNS compares names (RFC 6762 section 16). */
export function fold(name: string): string {
  return name.replace(/[A-Z]+/g, (letters) => letters.toLowerCase());
}

export function sameName(one: string, other: string): boolean {
  return one === other || fold(one) === fold(other);
}

/**
 * Whether a received name is safe to display and to encode again. Control characters could manipulate a terminal. A
 * replacement character means that the bytes were not valid UTF-8, so the name could not be sent back unchanged.
 */
export function isCleanName(name: string): boolean {
  if (byteLength(name) > maxNameBytes || name.split(".").some(isLongLabel)) return false;
  for (const character of name) {
    const code = character.codePointAt(0) ?? 0;
    if (code < 0x20 || (code >= 0x7f && code < 0xa0) || code === 0xfffd) return false;
  }
  return true;
}

function isLongLabel(label: string): boolean {
  return byteLength(label) > maxLabelBytes;
}

/**
 * Extracts `<instance>` from `<instance>.<service>.local`. Returns undefined if the name belongs to another service, or
 * if `<instance>` contains a dot. An instance with a dot could never be queried, because the packet library treats
 * every dot as a label separator.
 */
export function instanceLabel(name: string, serviceName: string): string | undefined {
  const suffix = `.${serviceName}`;
  if (!fold(name).endsWith(fold(suffix))) return undefined;
  const label = name.slice(0, name.length - suffix.length);
  return label === "" || label.includes(".") ? undefined : label;
}

/** The host of `<host>.local`, or undefined if the name lies in another domain. */
export function hostLabel(name: string): string | undefined {
  const host = /^(.+)\.local$/i.exec(name)?.[1];
  return host;
}

/** The next name after a conflict: `n1 abc`, `n1 abc (2)`, `n1 abc (3)` … (RFC 6763 appendix D). */
export function nextInstance(instance: string): string {
  const match = /^(.*) \((\d{1,9})\)$/s.exec(instance);
  const base = match?.[1] ?? instance;
  const suffix = ` (${match?.[2] === undefined ? 2 : Number(match[2]) + 1})`;
  return truncateToBytes(base, maxLabelBytes - byteLength(suffix)) + suffix;
}

/** The next host name after a conflict: `n1`, `n1-2`, `n1-3` …, in the same way as avahi. */
export function nextHost(host: string, first: string): string {
  const count = host === first ? 1 : Number(host.slice(host.lastIndexOf("-") + 1));
  const suffix = `-${count + 1}`;
  return truncateToBytes(first, maxLabelBytes - suffix.length) + suffix;
}

/** The longest prefix of whole characters that fits into `bytes` bytes of UTF-8. */
export function truncateToBytes(text: string, bytes: number): string {
  let kept = "";
  let used = 0;
  for (const character of text) {
    used += byteLength(character);
    if (used > bytes) break;
    kept += character;
  }
  return kept;
}
