import { hash } from "node:crypto";
import { byteLength, fold, maxLabelBytes, truncateToBytes } from "./names.ts";
import { addressRecord, instanceRecords, type RecordSet } from "./record-set.ts";
import { hostTtl, identityOf, otherTtl, type ResourceRecord } from "./records.ts";
import { maxTextBytes, textBytes } from "./text-record.ts";

/** A host name with its services, which any one of several machines may announce. */
export interface SharedName {
  /**
   * Identifies the group of machines that may announce this name. Machines with the same value recognise each other's
   * responses, and never treat them as a name conflict.
   */
  readonly owner: string;
  /** The host name without `.local`. It also begins the name of every service instance. */
  readonly label: string;
  readonly address: string;
  readonly services: readonly SharedService[];
}

export interface SharedService {
  /** The DNS-SD service type, such as `_smb._tcp`. */
  readonly type: string;
  /**
   * Text that is appended to the host's label to form the instance name. It distinguishes several instances of one
   * service type.
   */
  readonly suffix?: string | undefined;
  readonly address: string;
  readonly port: number;
  /** The strings of the TXT record. */
  readonly txt?: readonly string[] | undefined;
}

const encoder = new TextEncoder();
const maxStringBytes = 255;

/**
 * A TXT record that contains the shared name's `owner`. Machines that may announce the same shared name recognise each
 * other's responses by this record.
 */
export function ownerRecord({ owner, label }: SharedName): ResourceRecord {
  const data = [encoder.encode(`owner=${owner}`)];
  return { name: `${label}.local`, type: "TXT", ttl: otherTtl, flush: true, data };
}

/**
 * All DNS records of a shared name. If a service listens on an address other than the name's own address, an extra host
 * name (`<label>-<hash of the address>`) is announced for that service.
 */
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

/**
 * Builds the instance name `<label> <suffix>`. Dots and control characters cannot be sent, so they become hyphens. If
 * the name had to be altered or truncated, a hash of the suffix is appended, so that different suffixes still give
 * different names.
 */
function instanceLabel(label: string, suffix: string | undefined): string {
  if (suffix === undefined) return label;
  const exact = `${label} ${suffix}`.normalize("NFC");
  const clean = exact.replace(/[.\p{Cc}\p{Cs}\ufffd]/gu, "-");
  if (clean === exact && byteLength(exact) <= maxLabelBytes) return exact;
  const tag = ` ${digest(suffix)}`;
  return truncateToBytes(clean, maxLabelBytes - tag.length) + tag;
}

function digest(text: string): string {
  return hash("sha256", text).slice(0, 6);
}

/** Keeps the first of all items that have the same key. */
function distinct<T>(items: readonly T[], keyOf: (item: T) => string): T[] {
  return [...Map.groupBy(items, keyOf).values()].flatMap((group) => group.slice(0, 1));
}
