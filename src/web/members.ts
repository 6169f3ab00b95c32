import type { MemberStatus } from "#api/contract/mesh-status.ts";

export interface NodeRows<Row> {
  readonly rows: readonly (Row & { readonly node: string; readonly peer: string })[];
  /** The names of the nodes whose rows are unknown. */
  readonly silent: readonly string[];
}

/** Asks each member for a list, and joins the lists. */
export async function rowsOfMembers<Row>(
  members: readonly Pick<MemberStatus, "id" | "name" | "presence">[],
  ask: (member: string) => Promise<readonly Row[]>,
): Promise<NodeRows<Row>> {
  const answers = await Promise.all(
    members.map(async ({ id, name, presence }) => ({
      node: name,
      peer: id,
      // Any error: the member is reported as silent.
      rows: presence === "alive" ? await ask(id).catch(() => null) : null,
    })),
  );
  return {
    rows: answers.flatMap(({ rows, ...member }) => (rows ?? []).map((row) => ({ ...row, ...member }))),
    silent: answers.flatMap(({ node, rows }) => (rows === null ? node : [])),
  };
}
