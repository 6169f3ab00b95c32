// Ceph deletes a pool without regard to the images that need it, so every removal of pools checks them first.

import type { AdminPaths } from "#ceph/command/admin-task.ts";
import type { Pool } from "#ceph/command/commands.ts";
import { isCephsOwn } from "#ceph/plan/pool-profile.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { joined, mention, say, type Text, withCommand } from "#health/text.ts";
import { shortList } from "#ids/counted.ts";
import { shellWord } from "#ids/shell-word.ts";
import { pathsOf } from "#node/runtime-of.ts";
import { type ImageLinks, readImageLinks } from "./image-links.ts";

export interface ReadsImages {
  readonly deps: { readonly cephNode: { readonly deps: { readonly paths: AdminPaths } } };
}

const mostNames = 20;
const servicesWithoutImages: readonly string[] = ["cephfs", "rgw", "nfs"];

/** Images also work in a pool that has no application or an unknown one. An erasure-coded pool holds only their data. */
export function mayHoldImages({ name, erasure, applications }: Pool): boolean {
  if (erasure || isCephsOwn(name, applications)) return false;
  return applications.length === 0 || applications.some((one) => !servicesWithoutImages.includes(one));
}

/** Whether a removal may continue although this pool could not be checked, or this image (`POOL/NAME`) is open. */
export type MaySkip = (poolOrImage: string) => boolean;

export interface PoolDeletion {
  /** What is to be removed, such as "the pool templates". */
  readonly subject: string;
  readonly doomed: readonly Pool[];
  readonly maySkip: MaySkip;
}

export interface ImageCheck {
  /** The pools whose images could not all be checked. */
  readonly unchecked: string[];
  /** The images in the deleted pools that are copies of another site's images. */
  readonly copies: string[];
  /** The images in the deleted pools that clients have mapped or open. */
  readonly open: string[];
}

/** Reads the images that a deletion concerns, and throws as `judgeImageLinks`. */
export async function refuseDependentImages(
  cluster: ReadsImages,
  { pools, ...deletion }: PoolDeletion & { readonly pools: readonly Pool[] },
  signal: AbortSignal,
): Promise<ImageCheck> {
  const isDoomed = (pool: Pool): boolean => deletion.doomed.some(({ id }) => id === pool.id);
  const imagePools = pools.filter(mayHoldImages);
  if (imagePools.length === 0) return { unchecked: [], copies: [], open: [] };
  const request = {
    linksIn: imagePools.flatMap((pool) => (isDoomed(pool) ? [] : pool.name)),
    doomed: imagePools.flatMap((pool) => (isDoomed(pool) ? pool.name : [])),
  };
  return judgeImageLinks(deletion, await readImageLinks(pathsOf(cluster), request, signal));
}

/**
 * Throws POOL_NEEDED if the deletion would destroy an image in another pool, if it would end the mirroring of an image
 * to another site, or if an open image or a pool that could not be checked may not be skipped.
 */
export function judgeImageLinks(
  { subject, doomed, maySkip }: PoolDeletion,
  { images, mirrored, open: watched, unreadable }: ImageLinks,
): ImageCheck {
  refuseDestruction(subject, doomed, images);
  const primary = mirrored.flatMap(({ name, isPrimary }) => (isPrimary ? name : []));
  if (primary.length > 0) {
    throw new MicrocephError(
      "POOL_NEEDED",
      `${subject} holds images that are mirrored to another site: ${shortList(primary, mostNames)}`,
      {
        hint: `First stop the mirroring with \`microceph replication disable rbd ${shellWord(primary[0]?.split("/")[0] ?? "")}\`. That command deletes the copies at the other site, unless you have promoted them there.`,
        data: { images: primary },
      },
    );
  }
  const unchecked = unreadable.map(({ pool }) => pool);
  const copies = mirrored.map(({ name }) => name);
  // The mirror daemon has every copy open, and no client can write to a copy.
  const used = watched.filter(({ name }) => !copies.includes(name));
  const open = used.map(({ name }) => name);
  if (!open.every(maySkip)) {
    const alsoSkips =
      unchecked.length === 0
        ? ""
        : ` --force also skips the images in these pools, which could not be checked and might need ${subject}: ${unchecked.join(", ")}.`;
    const images = used.map(({ name, hosts }) => `${name} (on ${hosts.join(" and ")})`);
    throw new MicrocephError(
      "POOL_NEEDED",
      `${subject} holds images that clients have mapped or open: ${shortList(images, mostNames)}`,
      {
        hint: say`stop the virtual machines that use these images, or unmap the images${withCommand("rbd", { call: "unmap" })}. Ceph needs 30 seconds to notice that a client has crashed. To delete the images while they are in use, add --force.${alsoSkips}`,
        data: { images: open },
      },
    );
  }
  if (unchecked.every(maySkip)) return { unchecked, copies, open };
  throw new MicrocephError(
    "POOL_NEEDED",
    `${subject} was not removed, because images in these pools might need it and could not be checked: ${unreadable.map(({ pool, reason }) => `${pool} (${reason})`).join(", ")}`,
    {
      hint: `Run \`microceph doctor\` to find out why the images cannot be read. To continue without checking them, add --force. An unchecked image is then destroyed if it is a clone of an image in ${subject}, or stores its data there.`,
      data: { unchecked },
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
  const rbd = (call: string): Text => mention("rbd", { call });
  const remedies = [
    dependents.some(isClone) &&
      say`make each clone independent with ${rbd("flatten IMAGE")}. If a clone is still listed after that, remove its earlier snapshots, or finish its ${rbd("migration")}.`,
    dependents.some(storesData) &&
      say`move the data of an image to another pool with ${rbd("migration prepare --data-pool POOL IMAGE")}, ${rbd("migration execute IMAGE")} and ${rbd("migration commit IMAGE")}.`,
    dependents.some(({ inTrash }) => inTrash) &&
      say`restore an image from the trash with ${rbd("trash restore")}, or delete it with ${rbd("trash rm")}.`,
  ];
  throw new MicrocephError(
    "POOL_NEEDED",
    `removing ${subject} would destroy images in other pools: ${shortList(titles, mostNames)}`,
    {
      hint: joined(remedies.filter((one) => one !== false)),
      data: { images: dependents.map(({ name }) => name) },
    },
  );
}
