import type { CountedSpec } from "#ceph/plan/service-daemons.ts";
import { countedSchema } from "#control/services/counted-spec.ts";
import type { PlacementSpec, ServiceKind } from "#control/services/service-kind.ts";
import type { PeerId } from "#ids/ids.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { byProperty, type Fields } from "#state/document/merge-rule.ts";

export const countedTypes = ["mon", "mgr", "mds"] as const;

/**
 * The document entry that lists the members on which a monitor, manager or metadata server is enabled or disabled. Each
 * member has its own field in the entry, so that concurrent changes for different members are merged.
 */
export function countedEntry(type: (typeof countedTypes)[number]): EntryKind<CountedSpec> {
  const membersThatAre = (state: string, fields: Fields): PeerId[] =>
    Object.keys(fields).filter((peer) => fields[peer] === state) as PeerId[];
  return new EntryKind<CountedSpec>({
    key: type,
    schema: countedSchema,
    title: () => `the placement of ${type}`,
    merge: {
      isSparse: true,
      split: ({ targets, off }: CountedSpec) =>
        Object.fromEntries([
          ...targets.map((peer) => [peer, "enabled"]),
          ...off.map((peer) => [peer, "disabled"]),
        ]),
      join: (fields) => ({
        targets: membersThatAre("enabled", fields),
        off: membersThatAre("disabled", fields),
      }),
    },
  });
}

/** The desired state of a service. */
export function serviceEntry<Spec extends PlacementSpec>(kind: ServiceKind<Spec>): EntryKind<Spec> {
  const { placement = [], ...groups } = kind.linkedProperties ?? {};
  const linked = { ...groups, placement: ["targets", "count", "zone", ...placement] };
  return new EntryKind<Spec>({
    key: kind.type,
    schema: kind.spec,
    title: () => `the service ${kind.type}`,
    merge: byProperty<Spec>(linked as Record<string, (keyof Spec & string)[]>),
  });
}
