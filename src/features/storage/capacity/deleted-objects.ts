import { z } from "zod";
import { namedMembers } from "#node/member/cluster-report.ts";
import type { KnowsMembers } from "#node/member/member-roles.ts";
import { type FactKind, readFact } from "#state/document/fact-kind.ts";

/** The deleted and overwritten S3 objects whose space Ceph has not freed yet. */
export interface DeletedObjects {
  readonly pool: string;
  /** An estimate, before replication. */
  readonly bytes: number;
}

/** Published by the members that free this space, and only while the cluster is short of space. */
export const deletedObjectsFact: FactKind<DeletedObjects> = {
  key: "deletedObjects",
  schema: z.object({ pool: z.string().max(256), bytes: z.number().positive() }),
};

export function publishedDeletedObjects(cluster: KnowsMembers): DeletedObjects | undefined {
  const { nodes } = cluster.document.view();
  return namedMembers(cluster)
    .flatMap(({ id, alive }) => (alive ? (readFact(deletedObjectsFact, nodes[id]) ?? []) : []))
    .at(0);
}
