import { addressBytes } from "#ids/address.ts";
import { byteLength, fold, sameName } from "./names.ts";

export type RecordType = "A" | "AAAA" | "PTR" | "SRV" | "TXT" | "NSEC";

const typeNumbers: Readonly<Record<RecordType, number>> = {
  A: 1,
  PTR: 12,
  TXT: 16,
  AAAA: 28,
  SRV: 33,
  NSEC: 47,
};

export interface ServiceLocation {
  readonly priority: number;
  readonly weight: number;
  readonly port: number;
  readonly target: string;
}

interface Body<Type extends RecordType, Data> {
  readonly type: Type;
  readonly data: Data;
}

export type RecordBody =
  | Body<"A", string>
  | Body<"AAAA", string>
  | Body<"PTR", string>
  | Body<"SRV", ServiceLocation>
  | Body<"TXT", readonly Uint8Array[]>
  /** The types that exist under a name, in the restricted form of RFC 6762 section 6.1. It is sent, but never parsed. */
  | Body<"NSEC", { readonly nextDomain: string; readonly rrtypes: readonly RecordType[] }>;

export type ResourceRecord = RecordBody & {
  readonly name: string;
  /** The TTL in seconds. 0 means a goodbye. */
  readonly ttl: number;
  /** The cache-flush bit, which means that the packet has all records of this name and type (RFC 6762 section 10.2). */
  readonly flush: boolean;
};

export type RecordOf<Type extends RecordType> = Extract<ResourceRecord, { readonly type: Type }>;

/** The TTL in seconds of records that have a host name as their name or in their data (RFC 6762 section 10). */
export const hostTtl = 120;
/** The TTL in seconds of all other records. */
export const otherTtl = 4500;

const encoder = new TextEncoder();

function nameBytes(name: string): number[] {
  return name === "."
    ? [0]
    : [
        ...name.split(".").flatMap((label) => {
          const bytes = encoder.encode(label);
          return [bytes.length, ...bytes];
        }),
        0,
      ];
}

/** A record's data in wire format with uncompressed names, which a tie-break compares (RFC 6762 section 8.2). */
export function dataBytes(body: RecordBody): Uint8Array {
  switch (body.type) {
    case "A":
    case "AAAA":
      return addressBytes(body.data) ?? new Uint8Array();
    case "PTR":
      return Uint8Array.from(nameBytes(body.data));
    case "SRV": {
      const { priority, weight, port, target } = body.data;
      const numbers = [priority, weight, port].flatMap((value) => [(value >> 8) & 0xff, value & 0xff]);
      return Uint8Array.from([...numbers, ...nameBytes(target)]);
    }
    case "TXT":
      return Uint8Array.from(body.data.flatMap((text) => [text.length, ...text]));
    case "NSEC":
      return Uint8Array.from([...nameBytes(body.data.nextDomain), ...typeBitmap(body.data.rrtypes)]);
  }
}

/**
 * Encodes record types as the type bitmap of an NSEC record. Only the first window, for the types 0 to 255, is needed
 * (RFC 4034 section 4.1.2).
 */
function typeBitmap(types: readonly RecordType[]): number[] {
  const numbers = types.map((type) => typeNumbers[type]);
  const bytes = Array.from({ length: (Math.max(0, ...numbers) >> 3) + 1 }, (_, index) =>
    numbers.reduce((byte, number) => (number >> 3 === index ? byte | (0x80 >> (number & 7)) : byte), 0),
  );
  return [0, bytes.length, ...bytes];
}

/** A key that is equal for records with the same name, type and data. The TTL and the flush bit are ignored. */
export function identityOf(record: RecordBody & { readonly name: string }): string {
  return `${fold(record.name)} ${record.type} ${dataText(record)}`;
}

function dataText(body: RecordBody): string {
  switch (body.type) {
    case "PTR":
      return fold(body.data);
    case "SRV":
      return `${body.data.priority} ${body.data.weight} ${body.data.port} ${fold(body.data.target)}`;
    default:
      return hex(dataBytes(body));
  }
}

function hex(bytes: Uint8Array): string {
  let text = "";
  for (const byte of bytes) text += byte.toString(16).padStart(2, "0");
  return text;
}

/** Bytes of a record in a packet without name compression. */
export function recordBytes(record: ResourceRecord): number {
  return byteLength(record.name) + 2 + 10 + dataBytes(record).length;
}

/**
 * Decides which of two hosts that probe for the same name wins it (RFC 6762 section 8.2.1). Each host's proposed
 * records are sorted by type and data, and the two lists are compared record by record. The lexicographically later
 * list wins. The result is positive if `ours` wins, negative if `theirs` wins, and 0 if the lists are equal.
 */
export function tieBreak(ours: readonly ResourceRecord[], theirs: readonly ResourceRecord[]): number {
  const one = ours.map(tieBreakKey).sort(Buffer.compare);
  const other = theirs.map(tieBreakKey).sort(Buffer.compare);
  for (let index = 0; index < Math.max(one.length, other.length); index++) {
    const left = one[index];
    const right = other[index];
    if (left === undefined) return -1;
    if (right === undefined) return 1;
    const order = Buffer.compare(left, right);
    if (order !== 0) return order;
  }
  return 0;
}

function tieBreakKey(record: ResourceRecord): Uint8Array {
  return Uint8Array.from([0, typeNumbers[record.type], ...dataBytes(record)]);
}

export function isOf(record: ResourceRecord, name: string, type: RecordType | "ANY"): boolean {
  return (type === "ANY" || record.type === type) && sameName(record.name, name);
}
