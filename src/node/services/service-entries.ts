import type { CountedSpec } from "#ceph/plan/service-daemons.ts";
import { countedSchema } from "#control/services/counted-spec.ts";
import type { PlacementSpec, ServiceKind } from "#control/services/service-kind.ts";
import type { PeerId } from "#ids/ids.ts";
import type { Json } from "#ids/json.ts";
import { EntryKind } from "#state/document/entry-kind.ts";
import { byProperty, type Fields, type MergeRule } from "#state/document/merge-rule.ts";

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

/** Splits the fields `names` of a rule further, into one field `NAME.PEER` for each member. */
function byMember<Spec>(rule: MergeRule<Spec>, names: readonly string[]): MergeRule<Spec> {
  return {
    split: (spec) =>
      Object.fromEntries(
        Object.entries(rule.split(spec)).flatMap(([name, value]) =>
          names.includes(name)
            ? Object.entries(value ?? {}).map(([peer, own]) => [`${name}.${peer}`, own])
            : [[name, value]],
        ),
      ),
    join: (fields) => {
      const joined: Record<string, Json | undefined> = {};
      for (const [field, value] of Object.entries(fields)) {
        const [name = "", peer] = field.split(".");
        if (peer === undefined) joined[field] = value;
        else if (value !== undefined)
          joined[name] = { ...(joined[name] as object | undefined), [peer]: value };
      }
      return rule.join(joined);
    },
  };
}

/** The desired state of a service. */
export function serviceEntry<Spec extends PlacementSpec>(kind: ServiceKind<Spec>): EntryKind<Spec> {
  const { placement = [], ...groups } = kind.linkedProperties ?? {};
  const linked = { ...groups, placement: ["targets", "count", "zone", ...placement] };
  const rule = byProperty<Spec>(linked as Record<string, (keyof Spec & string)[]>);
  const separate =
    kind.memberProperties?.filter((name) => !Object.values(linked).flat().includes(name)) ?? [];
  return new EntryKind<Spec>({
    key: kind.type,
    schema: kind.spec,
    title: () => `the service ${kind.type}`,
    merge: separate.length === 0 ? rule : byMember(rule, separate),
  });
}
