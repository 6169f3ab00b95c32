import { createHash } from "node:crypto";
import { byteLength, fold, maxLabelBytes, truncateToBytes } from "./names.ts";
import { addressRecord, instanceRecords, type RecordSet } from "./record-set.ts";
import { hostTtl, identityOf, otherTtl, type ResourceRecord } from "./records.ts";
import { maxTextBytes, textBytes } from "./text-record.ts";

/** A host name with its services, which any one of several machines may announce. */
export interface SharedName {
  /** Identifies the group of machines. They recognise each other by it, and never treat each other as a conflict. */
  readonly owner: string;
  /** The host name without `.local`. It also begins the name of every service instance. */
  readonly label: string;
  readonly address: string;
  readonly services: readonly SharedService[];
}

export interface SharedService {
  /** The DNS-SD service type, such as `_smb._tcp`. */
  readonly type: string;
  /** Follows the label in the instance name, to distinguish instances of one type. */
  readonly suffix?: string | undefined;
  readonly address: string;
  readonly port: number;
  /** The strings of the TXT record. */
  readonly txt?: readonly string[] | undefined;
}

const encoder = new TextEncoder();
const maxStringBytes = 255;

/** The record by which the machines of one owner recognise each other's responses. */
export function ownerRecord({ owner, label }: SharedName): ResourceRecord {
  const data = [encoder.encode(`owner=${owner}`)];
  return { name: `${label}.local`, type: "TXT", ttl: otherTtl, flush: true, data };
}

/** All records of a shared name. A service at another address gets a host name of its own for that address. */
export function sharedRecords(name: SharedName): RecordSet {
  const { label } = name;
  const hostAt = (address: string): string =>
    address === name.address ? label : `${label}-${digest(address)}`;
  const services = name.services.filter(fitsTextRecord);
  const instances = distinct(
    services.map(({ type, suffix, address, port, txt = [] }) =>
      instanceRecords({
        serviceName: `${type}.local`,
        instance: instanceLabel(label, suffix),
        host: hostAt(address),
        port,
        // An empty TXT record is one empty string (RFC 6763 section 6.1).
        text: (txt.length === 0 ? [""] : txt).map((text) => encoder.encode(text)),
      }),
    ),
    ({ instanceName }) => fold(instanceName),
  );
  const addresses = [...new Set([name.address, ...services.map(({ address }) => address)])].map((address) =>
    addressRecord(`${hostAt(address)}.local`, address),
  );
  const shared = distinct(
    instances.flatMap((instance) => instance.shared),
    identityOf,
  );
  const unique = [ownerRecord(name), ...addresses, ...instances.flatMap((instance) => instance.unique)];
  return {
    shared,
    unique,
    all: [...shared, ...unique],
    negative: [...Map.groupBy(unique, (record) => record.name)].map(([owned, records]) => ({
      name: owned,
      type: "NSEC",
      ttl: hostTtl,
      flush: true,
      data: { nextDomain: owned, rrtypes: records.map(({ type }) => type) },
    })),
    instanceNames: instances.map(({ instanceName }) => instanceName),
    hostNames: addresses.map((record) => record.name),
  };
}

/** Whether DNS can carry the service's TXT record. The packet library would send a corrupt packet otherwise. */
export function fitsTextRecord({ txt = [] }: Pick<SharedService, "txt">): boolean {
  const strings = txt.map((text) => encoder.encode(text));
  return strings.every(({ length }) => length <= maxStringBytes) && textBytes(strings) <= maxTextBytes;
}

/** Dots and control characters cannot be sent. A name that has to change gets a digest, so that it stays distinct. */
function instanceLabel(label: string, suffix: string | undefined): string {
  if (suffix === undefined) return label;
  const exact = `${label} ${suffix}`.normalize("NFC");
  const clean = exact.replace(/[.\p{Cc}\p{Cs}\ufffd]/gu, "-");
  if (clean === exact && byteLength(exact) <= maxLabelBytes) return exact;
  const tag = ` ${digest(suffix)}`;
  return truncateToBytes(clean, maxLabelBytes - tag.length) + tag;
}

function digest(text: string): string {
  return createHash("sha256").update(text).digest("hex").slice(0, 6);
}

/** Keeps the first of all items that have the same key. */
function distinct<T>(items: readonly T[], keyOf: (item: T) => string): T[] {
  return [...Map.groupBy(items, keyOf).values()].flatMap((group) => group.slice(0, 1));
}
