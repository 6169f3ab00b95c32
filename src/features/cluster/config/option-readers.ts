import { coreOrder } from "#ceph/plan/rolling.ts";
import type { ServiceKind } from "#control/services/service-kind.ts";

const corePrefixes: Readonly<Record<string, RegExp>> = {
  mon: /^(?:mon|paxos)_/,
  mgr: /^mgr_/,
  osd: /^(?:osd|bluestore|bluefs|bdev|rocksdb)_/,
  mds: /^mds_/,
};

/** The types of the daemons that read an option in a section of Ceph's configuration. */
export function readersOf(key: string, section: string, services: readonly ServiceKind[]): string[] {
  const clients = services.flatMap(({ type, cephx }) => (cephx === null ? [] : { type, ...cephx }));
  const all = [...coreOrder, ...clients.map(({ type }) => type)];
  const [sectionType = ""] = section.split(".");
  if (all.includes(sectionType)) return [sectionType];
  const byPrefix = [
    ...coreOrder.filter((type) => corePrefixes[type]?.test(key)),
    ...clients.flatMap(({ type, optionPrefix }) =>
      optionPrefix && key.startsWith(optionPrefix) ? type : [],
    ),
  ];
  if (byPrefix.length > 0) return byPrefix;
  // The options of libcephfs begin with `client_`.
  const isCephFsOption = key.startsWith("client_");
  const readers = clients
    .filter(({ mountsCephFs }) => mountsCephFs || !isCephFsOption)
    .map(({ type }) => type);
  if (sectionType === "client") {
    return readers.filter((type) => section === "client" || `${section}.`.startsWith(`client.${type}.`));
  }
  if (isCephFsOption) return readers;
  return key.startsWith("rbd_") ? [] : all;
}
