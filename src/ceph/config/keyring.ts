import { Buffer } from "node:buffer";
import { MicrocephError } from "../../errors/microceph-error.ts";

/** One section of a Ceph keyring file. */
export interface KeyringEntry {
  /** `mon.`, `client.admin`, `osd.3` … */
  readonly entity: string;
  /** cephx key, base64. */
  readonly key: string;
  /** Capabilities by service, `{mon: "allow *"}`; none for a keyring that only proves identity. */
  readonly capabilities?: Readonly<Record<string, string>>;
}

/**
 * Kinds of cephx keys, as Ceph calls them: its number of the kind and the bytes of the secret. New clusters take only
 * aes256k since Ceph 19.2.6 and 20.2.4 (CVE-2025-30156); what is older than these knows only aes.
 */
const keyKinds = { aes: { type: 1, bytes: 16 }, aes256k: { type: 2, bytes: 32 } } as const;
export type CephKeyKind = keyof typeof keyKinds;

/**
 * A new cephx key: base64 of the kind's number, creation time (seconds, nanoseconds) and length, little endian,
 * then the random bytes (CryptoKey::encode in Ceph's src/auth/Crypto.cc).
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

/** The kind of a cephx key; undefined when the text is none. */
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
 * The capabilities of Ceph's core entities. Those of the daemons are the ones that cephadm grants. The capabilities of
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

/** Of an OSD (Ceph doc: manual deployment). */
export const osdCapabilities = {
  mon: "allow profile osd",
  mgr: "allow profile osd",
  osd: "allow *",
} as const;

const entityPattern = /^(mon|mgr|mds|osd|client)\.[A-Za-z0-9._-]{0,100}$/;
const capabilityPattern = /^[A-Za-z0-9 *=,./_-]{1,300}$/;

/** A keyring file. Throws USAGE on names, keys or capabilities that would break out of their line. */
export function renderKeyring(entries: readonly KeyringEntry[]): string {
  return entries
    .map(({ entity, key, capabilities = {} }) => {
      if (!entityPattern.test(entity))
        throw new MicrocephError("USAGE", "not a Ceph entity name", { data: { entity } });
      if (!isCephKey(key)) throw new MicrocephError("USAGE", `the key of ${entity} is not a cephx key`);
      const lines = [`[${entity}]`, `\tkey = ${key}`];
      for (const [service, capability] of Object.entries(capabilities)) {
        if (!/^(mon|osd|mds|mgr)$/.test(service) || !capabilityPattern.test(capability)) {
          throw new MicrocephError("USAGE", `not a capability of ${entity}: ${service}`);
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
