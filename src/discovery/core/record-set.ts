import { fold, sameName, serviceTypeDomain } from "./names.ts";
import { hostTtl, identityOf, isOf, otherTtl, type RecordType, type ResourceRecord } from "./records.ts";

/** The names and data that a node announces on all of its links. */
export interface Identity {
  /** The full service name, such as `_microceph._tcp.local`. */
  readonly serviceName: string;
  readonly instance: string;
  readonly host: string;
  readonly port: number;
  readonly text: readonly Uint8Array[];
}

/** The records that a responder has on one link. */
export interface RecordSet {
  /**
   * PTR records, whose names other hosts use too. They are not probed, have no flush bit, and are answered with a
   * delay.
   */
  readonly shared: readonly ResourceRecord[];
  /** The records whose names belong only to us. */
  readonly unique: readonly ResourceRecord[];
  readonly all: readonly ResourceRecord[];
  /** NSEC records, which answer a question for a type that one of our names lacks. They are not announced. */
  readonly negative: readonly ResourceRecord[];
  readonly instanceNames: readonly string[];
  readonly hostNames: readonly string[];
}

export const noRecords: RecordSet = {
  shared: [],
  unique: [],
  all: [],
  negative: [],
  instanceNames: [],
  hostNames: [],
};

/** @param addresses only the addresses of the link's own interface, because others may be unreachable from that link */
export function recordSet(identity: Identity, addresses: readonly string[]): RecordSet {
  const { instanceName, hostName, shared, unique: located } = instanceRecords(identity);
  const unique = [...located, ...addresses.map((address) => addressRecord(hostName, address))];
  const all = [...shared, ...unique];
  // `negative` is empty, because an NSEC record would claim that the host name has no other record types. An
  // avahi-daemon on this host may announce other types under the same name.
  return { shared, unique, all, negative: [], instanceNames: [instanceName], hostNames: [hostName] };
}

/** The records of one service instance, without the addresses of its host. */
export function instanceRecords(
  identity: Identity,
): Pick<RecordSet, "shared" | "unique"> & { readonly instanceName: string; readonly hostName: string } {
  const { serviceName, port, text } = identity;
  const instanceName = `${identity.instance}.${serviceName}`;
  const hostName = `${identity.host}.local`;
  const pointer = { type: "PTR", ttl: otherTtl, flush: false } as const;
  const shared: ResourceRecord[] = [
    { ...pointer, name: serviceName, data: instanceName },
    { ...pointer, name: serviceTypeDomain, data: serviceName },
  ];
  const unique: ResourceRecord[] = [
    {
      name: instanceName,
      type: "SRV",
      ttl: hostTtl,
      flush: true,
      data: { priority: 0, weight: 0, port, target: hostName },
    },
    { name: instanceName, type: "TXT", ttl: otherTtl, flush: true, data: text },
  ];
  return { shared, unique, instanceName, hostName };
}

export function addressRecord(hostName: string, address: string): ResourceRecord {
  const type = address.includes(":") ? "AAAA" : "A";
  return { name: hostName, type, ttl: hostTtl, flush: true, data: address };
}

/** The names that must be probed before they are used, in lower case. */
export function namesOf({ instanceNames, hostNames }: RecordSet): string[] {
  return [...instanceNames, ...hostNames].map(fold);
}

/**
 * The part of a record set that belongs to the given lower-case names, including the PTR records that lead to those
 * names.
 */
export function subset(set: RecordSet, names: ReadonlySet<string>): RecordSet {
  const has = (name: string): boolean => names.has(fold(name));
  const pointers = set.shared.filter((record) => record.type === "PTR" && has(record.data));
  const shared = set.shared.filter(
    (record) => pointers.includes(record) || pointers.some(({ name }) => name === record.data),
  );
  const unique = set.unique.filter(({ name }) => has(name));
  return {
    shared,
    unique,
    all: [...shared, ...unique],
    negative: set.negative.filter(({ name }) => has(name)),
    instanceNames: set.instanceNames.filter(has),
    hostNames: set.hostNames.filter(has),
  };
}

export function answersTo(set: RecordSet, name: string, type: RecordType | "ANY"): ResourceRecord[] {
  const answers = set.all.filter((record) => isOf(record, name, type));
  return answers.length > 0 ? answers : set.negative.filter((record) => sameName(record.name, name));
}

/**
 * The additional records that a querier will need next (RFC 6763 section 12). A PTR answer is accompanied by the
 * instance's records, and an SRV record by the host's addresses. If the set has an NSEC record for the host, that
 * record is added too, to show that the host has no address of the other family (RFC 6762 section 6.2).
 */
export function additionalsFor(set: RecordSet, answers: readonly ResourceRecord[]): ResourceRecord[] {
  const given = new Set(answers.map(identityOf));
  const instances = set.unique.filter(({ name }) =>
    answers.some((answer) => answer.type === "PTR" && sameName(answer.data, name)),
  );
  const hosts = [...answers, ...instances].flatMap((record) => {
    if (record.type === "SRV") return record.data.target;
    return isAddress(record) ? record.name : [];
  });
  const addresses = [...set.unique.filter(isAddress), ...set.negative].filter(({ name }) =>
    hosts.some((host) => sameName(host, name)),
  );
  return [...instances, ...addresses].filter((record) => !given.has(identityOf(record)));
}

function isAddress({ type }: ResourceRecord): boolean {
  return type === "A" || type === "AAAA";
}

/**
 * Compares two record sets. `announced` has the records that must be announced again. `withdrawn` has a goodbye for
 * each removed record, unless the cache-flush bit of a new record already replaces the removed record.
 */
export function difference(
  before: RecordSet,
  after: RecordSet,
): { readonly announced: ResourceRecord[]; readonly withdrawn: ResourceRecord[] } {
  const had = new Set(before.all.map(identityOf));
  const has = new Set(after.all.map(identityOf));
  const gone = before.all.filter((record) => !has.has(identityOf(record)));
  const changed = [...gone, ...after.all.filter((record) => !had.has(identityOf(record)))];
  // The cache-flush bit makes clients drop all other records of the same name and type. If one address is added or
  // removed, all addresses must therefore be announced again.
  const announced = after.all.filter((record) => changed.some(({ name, type }) => isOf(record, name, type)));
  const replaced = ({ name, type, flush }: ResourceRecord): boolean =>
    flush && after.all.some((record) => isOf(record, name, type));
  // The PTR records that list service types are not withdrawn, because other hosts announce the same records.
  const withdrawn = gone
    .filter((record) => !replaced(record) && record.name !== serviceTypeDomain)
    .map((record) => ({ ...record, ttl: 0 }));
  return { announced, withdrawn };
}
