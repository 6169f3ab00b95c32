import { hash } from "node:crypto";
import type { ClusterState } from "#control/services/daemon-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { clientsText, commonClients } from "#features/storage/share-volumes/common-clients.ts";
import type { Json } from "#ids/json.ts";
import { EntryKind, type WritesServices } from "#state/document/entry-kind.ts";
import { byProperty, type MergeRule, rivalsFor } from "#state/document/merge-rule.ts";
import { type NfsExport, nfsExport } from "./ganesha-config.ts";
import { suspensionTest } from "./share-overlap.ts";
import { isBehindVirtualIp } from "./spec.ts";

const strictestFirst = ["all", "root", "none"] as const;

const fields = byProperty<NfsExport>({ directory: ["id", "pseudo", "fs", "path", "ofShare"] });

/** Of concurrent edits of one field, the one that allows less wins. */
const exportMerge: MergeRule<NfsExport> = {
  ...fields,
  split: (one) => fields.split({ ...one, clients: one.clients.toSorted() }),
  isDerived: ({ ofShare }) => ofShare === true,
  explain: (field, wanted, inEffect) =>
    field === "clients"
      ? `access for ${clientsText(inEffect as string[])} instead of ${clientsText(wanted as string[])}`
      : undefined,
  restrict: (merged, edits) => {
    const rivals = <Field extends keyof NfsExport>(field: Field): NfsExport[Field][] =>
      rivalsFor(field, merged, edits).map((one) => one[field]);
    return {
      ...merged,
      readOnly: rivals("readOnly").includes(true),
      squash: strictestFirst.find((mode) => rivals("squash").includes(mode)) ?? merged.squash,
      clients: rivals("clients").reduce(commonClients),
    };
  },
};

const idOf = (pseudo: string): string => hash("sha256", pseudo).slice(0, 32);

export const exportEntry = new EntryKind<NfsExport>({
  key: "nfs-export.",
  schema: nfsExport,
  merge: exportMerge,
  title: ({ pseudo }) => `the NFS export ${pseudo}`,
  idOf: ({ pseudo }) => idOf(pseudo),
});

/** The exports in the document, sorted by their pseudo paths. */
export function exportsOf(services: Readonly<Record<string, Json>>): NfsExport[] {
  return [...exportEntry.all(services).values()].sort((a, b) => (a.pseudo < b.pseudo ? -1 : 1));
}

export function removeStoredExport(document: WritesServices, pseudo: string): void {
  exportEntry.remove(document, idOf(pseudo));
}

/**
 * The exports that gateways serve. They omit suspended exports. Behind the virtual IP they cannot identify clients, so
 * they omit restricted exports too.
 */
export function shownExports(state: Pick<ClusterState, "services" | "virtualIp" | "format">): NfsExport[] {
  const isForAll = ({ clients }: NfsExport): boolean => clients.length === 0;
  const isSuspended = suspensionTest(state);
  const exports = exportsOf(state.services).filter((one) => !isSuspended(one));
  return isBehindVirtualIp(state.virtualIp) ? exports.filter(isForAll) : exports;
}

/**
 * The exports that every gateway omits (`ganeshaConfig`) because an export with an earlier path has the same ID. That
 * can happen if two nodes create exports at the same time.
 */
export function hiddenExports(
  exports: readonly NfsExport[],
): { readonly pseudo: string; readonly behind: string }[] {
  const first = new Map<number, string>();
  return exports.flatMap(({ id, pseudo }) => {
    const behind = first.get(id);
    if (behind === undefined) first.set(id, pseudo);
    return behind === undefined ? [] : [{ pseudo, behind }];
  });
}

/**
 * Throws NFS_CLIENTS_HIDDEN if an export is restricted to certain clients. Behind the virtual IP, a gateway sees the
 * address of the ingress instead of the client's, and would admit clients that the export does not list. A gateway
 * that follows the virtual IP is not affected.
 */
export function refuseHiddenClients(
  exports: readonly { readonly pseudo: string; readonly clients: readonly string[] }[],
): void {
  const paths = exports.filter(({ clients }) => clients.length > 0).map(({ pseudo }) => pseudo);
  if (paths.length === 0) return;
  throw new MicrocephError(
    "NFS_CLIENTS_HIDDEN",
    `access to ${paths.join(", ")} is restricted to certain clients, but the ingress would hide the clients' addresses from the NFS gateways`,
    { data: { paths: [...paths] } },
  );
}

/**
 * The ID of a new export. It derives from the pseudo path, so that exports that two nodes create at the same time rarely
 * collide. It also derives from the directory: if ganesha reloads a known ID, it keeps serving that ID's former file
 * system, and it accepts the file handles of the former directory.
 */
export function exportId(
  { pseudo, fs, path }: Pick<NfsExport, "pseudo" | "fs" | "path">,
  taken: ReadonlySet<number>,
): number {
  const maxId = 65_535;
  const start = hash("sha256", JSON.stringify([pseudo, fs, path]), "buffer").readUInt32BE(0) % maxId;
  for (let step = 0; step < maxId; step += 1) {
    const id = 1 + ((start + step) % maxId);
    if (!taken.has(id)) return id;
  }
  return 1 + start;
}
