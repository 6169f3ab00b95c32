import { z } from "zod";
import { foundingOf } from "#node/member/cluster-facts.ts";
import type { ReadsDocument, ReadsJournal, WritesDocument } from "#node/member/member-roles.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { byProperty } from "#state/document/merge-rule.ts";
import { domainName, hostLabel, maxNameLength } from "./names.ts";

const nameSpec = z.object({
  enabled: z.boolean(),
  /** Null means the cluster's name. */
  name: hostLabel.nullable(),
  domain: domainName.nullable(),
});
export type NameSpec = z.infer<typeof nameSpec>;

export const nameEntry = new EntryKind<NameSpec>({
  key: "lan-name",
  schema: nameSpec,
  merge: byProperty(),
  title: () => "the cluster's name on the local network",
});

const rename = z.object({ from: hostLabel, to: hostLabel });
/** The announcing member writes this entry, so it is separate from the entry that the operator writes. */
export const renameEntry = new EntryKind({ key: "lan-name.renamed", schema: rename, merge: "observed" });

export interface LanName extends NameSpec {
  /** The label that the cluster should have. */
  readonly requested: string;
  /** The label that it has, which differs from the requested one after a conflict. */
  readonly label: string;
  /** True once the operator has run `name set` or `disable name`. */
  readonly isConfigured: boolean;
}

/** The cluster's name. Without a setting, only a cluster that was created with this feature announces its name. */
export function lanNameOf(member: ReadsDocument & ReadsJournal): LanName {
  const { services } = member.document.view();
  const founding = foundingOf(member.journal.entries());
  const stored = nameEntry.get(services);
  const isOnByDefault = services[nameEntry.keyOf()] === undefined && founding?.announcesName === true;
  const spec = stored ?? { enabled: isOnByDefault, name: null, domain: null };
  const requested = spec.name ?? defaultLabel(founding?.name ?? "", memberLabels(member));
  const renamed = renameEntry.get(services);
  const label = renamed?.from === requested ? renamed.to : requested;
  return { ...spec, requested, label, isConfigured: stored !== undefined };
}

/** The name that clients can use, such as `microceph.local`; null if it is not announced. */
export function lanHostName(member: ReadsDocument & ReadsJournal): string | null {
  const { enabled, label } = lanNameOf(member);
  return enabled ? `${label}.local` : null;
}

/** A cluster's name as a DNS label. It never takes a member's host name, which that member's Avahi would then lose. */
export function defaultLabel(clusterName: string, taken: readonly string[]): string {
  const label =
    clusterName
      .toLowerCase()
      .replace(/[^a-z0-9]/g, "-")
      .slice(0, maxNameLength)
      .replace(/^-+|-+$/g, "") || "microceph";
  return taken.includes(label) ? `${label}-cluster` : label;
}

/** The host names under which the members announce themselves, without `.local`. */
export function memberLabels({ document, journal }: ReadsDocument & ReadsJournal): string[] {
  const { nodes } = document.view();
  return [...journal.members()].map(([id, { name }]) =>
    (nodes[id]?.name ?? name).toLowerCase().replace(/\..*/, ""),
  );
}

export function putNameSpec({ document }: Pick<WritesDocument, "document">, spec: NameSpec): void {
  nameEntry.put(document, { enabled: spec.enabled, name: spec.name, domain: spec.domain });
}

/** Stores the name that a conflict has led to, so that it survives a failover (RFC 6762 section 9). Null forgets it. */
export function putRename(
  { document }: Pick<WritesDocument, "document">,
  renamed: z.infer<typeof rename> | null,
): void {
  if (renamed !== null || document.view().services[renameEntry.keyOf()] !== undefined)
    renameEntry.put(document, renamed);
}
