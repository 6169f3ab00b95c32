// RBD keeps the headers of images in a replicated pool. Their data can be in an erasure-coded companion of that pool.
import type { CallOptions, CephCommands, Pool } from "#ceph/command/commands.ts";
import type { CephProgram } from "#ceph/command/rbd.ts";

/** The companion's tag. It holds the ID of the image pool, so it survives a rename and never fits a later pool. */
const ownerTag = "microceph_image_pool";

/** The setting is stored in the new pool, whose placement groups have to become active first. */
const writeTimeoutMs = 90_000;

type TaggedPool = Pick<Pool, "id" | "name" | "tags">;

export function companionName(pool: string): string {
  return `${pool}.data`;
}

/** The ID of the image pool whose data this pool holds; undefined if it is no companion. */
export function ownerIdOf({ tags }: TaggedPool): number | undefined {
  return tags?.[ownerTag] === undefined ? undefined : Number(tags[ownerTag]);
}

export function companionOf<Listed extends TaggedPool>(
  pools: readonly Listed[],
  name: string,
): Listed | undefined {
  const owner = pools.find((pool) => pool.name === name);
  return owner && pools.find((pool) => ownerIdOf(pool) === owner.id);
}

/** Makes new images of a pool keep their data in its companion, whichever client creates them. Idempotent. */
export async function linkCompanion(
  ceph: Pick<CephCommands, "pools" | "run">,
  rbd: Pick<CephProgram, "text">,
  name: string,
  call: CallOptions,
): Promise<void> {
  const companion = companionName(name);
  const id = (await ceph.pools(call)).find((pool) => pool.name === name)?.id;
  await rbd.text("rbd", ["config", "pool", "set", name, "rbd_default_data_pool", companion], {
    ...call,
    deadlineMs: writeTimeoutMs,
  });
  await ceph.run(["osd", "pool", "application", "set", companion, "rbd", ownerTag, String(id)], call);
}
