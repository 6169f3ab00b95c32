import { Buffer } from "node:buffer";
import { MicrocephError } from "#errors/microceph-error.ts";

/** One section of a Ceph keyring file. */
export interface KeyringEntry {
  /** For example `mon.`, `client.admin` or `osd.3`. */
  readonly entity: string;
  /** The cephx key, in base64. */
  readonly key: string;
  /** The capabilities by service, such as `{mon: "allow *"}`. A keyring that only authenticates has none. */
  readonly capabilities?: Readonly<Record<string, string>>;
}

/**
 * The types of cephx keys by Ceph's names, each with its type number and the length of its secret. Since Ceph 19.2.6
 * and 20.2.4, new clusters accept only aes256k (CVE-2025-30156). Earlier versions support only aes.
 */
const keyKinds = { aes: { type: 1, bytes: 16 }, aes256k: { type: 2, bytes: 32 } } as const;
export type CephKeyKind = keyof typeof keyKinds;

/**
 * Creates a cephx key. It is the base64 of the type number, the creation time (seconds and nanoseconds) and the length,
 * all little-endian, followed by the random bytes (CryptoKey::encode in Ceph's src/auth/Crypto.cc).
 */
export function makeCephKey(
  random: (size: number) => Uint8Array,
  nowMs: number,
  kind: CephKeyKind = "aes",
): string {
  const { type, bytes: size } = keyKinds[kind];
  const bytes = Buffer.alloc(12 + size);
  bytes.writeUInt16LE(type, 0);
  bytes.writeUInt32LE(Math.floor(nowMs / 1000) >>> 0, 2);
  bytes.writeUInt32LE(0, 6);
  bytes.writeUInt16LE(size, 10);
  bytes.set(random(size).subarray(0, size), 12);
  return bytes.toString("base64");
}

/** The type of a cephx key; undefined if the text is not a key. */
export function cephKeyKind(text: unknown): CephKeyKind | undefined {
  if (typeof text !== "string" || !/^[A-Za-z0-9+/]{38,60}={0,2}$/.test(text)) return undefined;
  const bytes = Buffer.from(text, "base64");
  if (bytes.toString("base64") !== text || bytes.length < 12) return undefined;
  const kinds = Object.keys(keyKinds) as CephKeyKind[];
  return kinds.find((kind) => {
    const { type, bytes: size } = keyKinds[kind];
    return bytes.length === 12 + size && bytes.readUInt16LE(0) === type && bytes.readUInt16LE(10) === size;
  });
}

export function isCephKey(text: unknown): text is string {
  return cephKeyKind(text) !== undefined;
}

/**
 * The capabilities of Ceph's core entities. The daemons get the same capabilities as under cephadm. The capabilities of
 * gateways and mirrors are in their service descriptors.
 */
export const adminCapabilities = {
  mon: "allow *",
  osd: "allow *",
  mds: "allow *",
  mgr: "allow *",
} as const;
export const monCapabilities = { mon: "allow *" } as const;
export const mgrCapabilities = { mon: "profile mgr", osd: "allow *", mds: "allow *" } as const;
export const mdsCapabilities = {
  mon: "profile mds",
  mgr: "profile mds",
  mds: "allow",
  osd: "allow rw tag cephfs *=*",
} as const;

/** From Ceph's manual, "Manual Deployment". */
export const osdCapabilities = {
  mon: "allow profile osd",
  mgr: "allow profile osd",
  osd: "allow *",
} as const;

const entityPattern = /^(mon|mgr|mds|osd|client)\.[A-Za-z0-9._-]{0,100}$/;
const capabilityPattern = /^[A-Za-z0-9 *=,./_-]{1,300}$/;

/** Renders a keyring file. Throws USAGE if a name, key or capability could break out of its line. */
export function renderKeyring(entries: readonly KeyringEntry[]): string {
  return entries
    .map(({ entity, key, capabilities = {} }) => {
      if (!entityPattern.test(entity))
        throw new MicrocephError("USAGE", "not a Ceph entity name", { data: { entity } });
      if (!isCephKey(key)) throw new MicrocephError("USAGE", `the key of ${entity} is not a cephx key`);
      const lines = [`[${entity}]`, `\tkey = ${key}`];
      for (const [service, capability] of Object.entries(capabilities)) {
        if (!/^(mon|osd|mds|mgr)$/.test(service) || !capabilityPattern.test(capability)) {
          throw new MicrocephError("USAGE", `the ${service} capability of ${entity} is not valid`);
        }
        lines.push(`\tcaps ${service} = "${capability}"`);
      }
      return `${lines.join("\n")}\n`;
    })
    .join("");
}

/** The key of one entity in a keyring file's text. */
export function keyOf(keyring: string, entity: string): string | undefined {
  let current: string | undefined;
  for (const line of keyring.split("\n")) {
    const section = /^\s*\[([^\]]+)\]\s*$/.exec(line)?.[1];
    if (section !== undefined) current = section;
    const key = /^\s*key\s*=\s*(\S+)\s*$/.exec(line)?.[1];
    if (current === entity && key !== undefined && isCephKey(key)) return key;
  }
  return undefined;
}
