import type { Condition } from "../../../api/contract/health.ts";
import { warning } from "../../monitoring/status/condition.ts";
import type { ClientRecord } from "./records.ts";

/** A client's key and its setup name its pool, so the client loses access when the pool is renamed. */
export function missingPoolConditions(
  clients: readonly Pick<ClientRecord, "name" | "pool">[],
  pools: readonly { readonly name: string }[],
): Condition[] {
  return clients
    .filter(({ pool }) => pool !== null && !pools.some(({ name }) => name === pool))
    .map(({ name, pool }) =>
      warning(
        "CLIENT_POOL_MISSING",
        `The client ${name} cannot use its images, because the pool ${pool} does not exist. If you renamed the pool, restore its name with \`ceph osd pool rename NEW-NAME ${pool}\`. If you removed the pool, run: microceph connect remove ${name}`,
      ),
    );
}
