// Ceph deletes a pool without regard to the images that need it, so every removal of pools checks them first.
import type { AdminPaths } from "../../../ceph/command/admin-mount.ts";
import type { Pool } from "../../../ceph/command/commands.ts";
import { isCephsOwn } from "../../../ceph/plan/pool-profile.ts";
import { MicrocephError } from "../../../errors/microceph-error.ts";
import { shellWord } from "../../../ids/shell-word.ts";
import { type ImageLinks, readImageLinks } from "./image-links.ts";

export interface ReadsImages {
  readonly deps: { readonly cephNode: { readonly deps: { readonly paths: AdminPaths } } };
}

const mostNames = 20;
const servicesWithoutImages: readonly string[] = ["cephfs", "rgw", "nfs"];

/** Images also work in a pool that has no application or an unknown one. An erasure-coded pool holds only their data. */
function mayHoldImages({ name, erasure, applications }: Pool): boolean {
  if (erasure || isCephsOwn(name, applications)) return false;
  return applications.length === 0 || applications.some((one) => !servicesWithoutImages.includes(one));
}

function listed(names: readonly string[]): string {
  const more = names.length > mostNames ? ` and ${names.length - mostNames} more` : "";
  return names.slice(0, mostNames).join(", ") + more;
}

/**
 * Throws POOL_NEEDED if deleting the pools `doomed` would destroy an image in another pool, or would end the mirroring
 * of an image.
 * @param subject what is to be removed, such as "the pool templates"
 */
export async function refuseDependentImages(
  cluster: ReadsImages,
  { subject, doomed, pools }: { subject: string; doomed: readonly Pool[]; pools: readonly Pool[] },
  signal: AbortSignal,
): Promise<void> {
  const isDoomed = (pool: Pool): boolean => doomed.some(({ id }) => id === pool.id);
  const imagePools = pools.filter(mayHoldImages);
  if (imagePools.length === 0) return;
  const request = {
    linksIn: imagePools.flatMap((pool) => (isDoomed(pool) ? [] : pool.name)),
    mirroredIn: imagePools.flatMap((pool) => (isDoomed(pool) ? pool.name : [])),
  };
  const { images, mirrored, unreadable } = await readImageLinks(
    cluster.deps.cephNode.deps.paths,
    request,
    signal,
  );
  refuseDestruction(subject, doomed, images);
  if (unreadable !== null) {
    throw new MicrocephError(
      "POOL_NEEDED",
      `${subject} was not removed, because images in the pool ${unreadable.pool} might need it, and cannot be read (${unreadable.reason})`,
      {
        hint: `Run \`microceph doctor\` to find out why the pool ${unreadable.pool} does not answer. Repair or remove that pool, and then try again.`,
      },
    );
  }
  if (mirrored.length === 0) return;
  throw new MicrocephError(
    "POOL_NEEDED",
    `${subject} holds images that are mirrored with another site: ${listed(mirrored)}`,
    {
      hint: `First stop the mirroring with \`microceph replication disable rbd ${shellWord(mirrored[0]?.split("/")[0] ?? "")}\`. That command deletes the copies at the other site, unless you have promoted them there.`,
      data: { images: mirrored },
    },
  );
}

function refuseDestruction(subject: string, doomed: readonly Pool[], images: ImageLinks["images"]): void {
  type Image = (typeof images)[number];
  const storesData = ({ dataPoolId }: Image): boolean => doomed.some(({ id }) => id === dataPoolId);
  const isClone = ({ parentPools }: Image): boolean => doomed.some(({ name }) => parentPools.includes(name));
  const dependents = images.filter((image) => storesData(image) || isClone(image));
  if (dependents.length === 0) return;
  const titles = dependents.map((image) => {
    const reason = storesData(image) ? "stores its data there" : "clone";
    return `${image.name} (${reason}${image.inTrash ? ", in the trash" : ""})`;
  });
  const remedies = [
    dependents.some(isClone) &&
      "Make each clone independent with `rbd flatten IMAGE`. If a clone is still listed after that, remove its earlier snapshots, or finish its `rbd migration`.",
    dependents.some(storesData) &&
      "Move the data of an image to another pool with `rbd migration prepare --data-pool POOL IMAGE`, `rbd migration execute IMAGE` and `rbd migration commit IMAGE`.",
    dependents.some(({ inTrash }) => inTrash) &&
      "Restore an image from the trash with `rbd trash restore`, or delete it with `rbd trash rm`.",
  ];
  throw new MicrocephError(
    "POOL_NEEDED",
    `removing ${subject} would destroy images in other pools: ${listed(titles)}`,
    { hint: remedies.filter(Boolean).join(" "), data: { images: dependents.map(({ name }) => name) } },
  );
}
