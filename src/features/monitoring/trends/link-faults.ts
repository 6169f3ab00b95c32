import { namedMembers, presenceOf } from "../../../node/member/cluster-report.ts";
import type { KnowsMembers } from "../../../node/member/member-roles.ts";
import type { LinkFaults } from "./contract.ts";

/** Uses what the members have published. The facts of a failed member may be outdated, and are ignored. */
export function linkFaults(member: KnowsMembers): LinkFaults {
  const { nodes } = member.document.view();
  const running = namedMembers(member).filter(({ id }) =>
    ["alive", "suspect"].includes(presenceOf(member, id)),
  );
  const names = new Map<string, string>(running.map(({ id, name }) => [id, name]));
  const pairs = running.flatMap(({ id, name }) =>
    (nodes[id]?.unreached ?? []).flatMap((peer) => {
      const other = names.get(peer);
      if (other === undefined) return [];
      return [name < other ? { from: name, to: other } : { from: other, to: name }];
    }),
  );
  return {
    broken: [...new Map(pairs.map((pair) => [JSON.stringify(pair), pair])).values()],
    slow: running.flatMap(({ id, name }) =>
      (nodes[id]?.slowLinks ?? []).map((link) => ({ node: name, ...link })),
    ),
  };
}
