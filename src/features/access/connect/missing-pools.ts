import { type Condition, defineCondition } from "../../../health/condition.ts";
import { run, say, withCommand } from "../../../health/text.ts";
import { shellWord } from "../../../ids/shell-word.ts";
import type { ClientRecord } from "./records.ts";

const poolMissing = defineCondition<Pick<ClientRecord, "name" | "pool">>({
  code: "CLIENT_POOL_MISSING",
  severity: "warning",
  problem: ({ name, pool }) =>
    say`The client ${name} cannot use its images, because the pool ${`${pool}`} does not exist`,
  advice: ({ name, pool }) =>
    say`If you renamed the pool, restore its name${withCommand("ceph", { calls: [`osd pool rename NEW-NAME ${shellWord(`${pool}`)}`] })}. If you removed the pool, ${run("removeClient", { name })}`,
});

/** A client's key and its setup name its pool, so the client loses access when the pool is renamed. */
export function missingPoolConditions(
  clients: readonly Pick<ClientRecord, "name" | "pool">[],
  pools: readonly { readonly name: string }[],
): Condition[] {
  return clients
    .filter(({ pool }) => pool !== null && !pools.some(({ name }) => name === pool))
    .map(poolMissing.raise);
}
