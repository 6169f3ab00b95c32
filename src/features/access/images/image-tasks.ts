// The tasks of `ceph/images.py`. `rbd` would need several programs for each image, and changes images only by name.

import { z } from "zod";
import { type AdminPaths, runAsAdmin } from "#ceph/command/admin-task.ts";
import type { CallOptions } from "#ceph/command/commands.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { toSee } from "#health/text.ts";
import type { NamedImage } from "./contract.ts";

const readTimeoutMs = 25_000;
/** After this time, the list names the pools that it could not finish. */
const scanSeconds = 8;

const measuredImage = z.object({
  name: z.string(),
  id: z.string(),
  inTrash: z.boolean(),
  bytes: z.number().nullable(),
  usedBytes: z.number().nullable(),
  /** Null if the data is in the image's own pool. */
  dataPoolId: z.number().nullable(),
});
export type MeasuredImage = z.output<typeof measuredImage>;

/** The defaults apply to an image whose deletion is almost complete. */
const inspectedImage = measuredImage.extend({
  snapshots: z.array(z.string()).default([]),
  clones: z.array(z.string()).default([]),
  mirror: z.enum(["primary", "copy"]).nullable().default(null),
  group: z.string().nullable().default(null),
  isMigrating: z.boolean().default(false),
  /** Whoever moved the image to the trash has asked Ceph to keep it for a time. */
  isDeferred: z.boolean().default(false),
  /** The addresses of the hosts that have the image open. */
  hosts: z.array(z.string()).default([]),
});
export type InspectedImage = z.output<typeof inspectedImage>;

const scan = z.object({ images: z.array(measuredImage), unreadable: z.array(z.string()) });

export async function measureImages(
  paths: AdminPaths,
  pools: readonly string[],
  signal: AbortSignal,
): Promise<z.output<typeof scan>> {
  const request = { pools, seconds: scanSeconds };
  const task = { name: "ceph.images:list_all", request, failure: "could not list the images" };
  return scan.parse(await runAsAdmin(paths, task, { deadlineMs: readTimeoutMs, signal }));
}

async function readImage(
  paths: AdminPaths,
  request: NamedImage & { readonly withDependents: boolean },
  signal: AbortSignal,
): Promise<InspectedImage> {
  const { name, id } = request;
  const task = { name: "ceph.images:inspect", request, failure: `could not read the image ${name}` };
  const result = await runAsAdmin(paths, task, { deadlineMs: readTimeoutMs, signal });
  const { image } = z.object({ image: inspectedImage.nullable() }).parse(result);
  if (image !== null) return image;
  throw new MicrocephError(
    "NOT_FOUND",
    id === undefined ? `there is no image ${name}` : `the image ${name} was deleted, renamed or replaced`,
    { hint: toSee("the images", "open", { words: ["image", "list"] }) },
  );
}

/** Throws NOT_FOUND. */
export function measureImage(
  paths: AdminPaths,
  { name, id }: NamedImage,
  signal: AbortSignal,
): Promise<MeasuredImage> {
  return readImage(paths, { name, id, withDependents: false }, signal);
}

/** Takes a few seconds if the image is open. Throws NOT_FOUND. */
export function inspectImage(
  paths: AdminPaths,
  { name, id }: NamedImage,
  signal: AbortSignal,
): Promise<InspectedImage> {
  return readImage(paths, { name, id, withDependents: true }, signal);
}

const failures = {
  grow: "could not enlarge the image",
  move_to_trash: "could not start to delete the image",
  restore_from_trash: "nothing was deleted, but `rbd trash restore` must bring back the image",
  erase: "could not finish the deletion of the image",
} as const;

export async function changeImage(
  paths: AdminPaths,
  change: keyof typeof failures,
  request: { readonly name: string; readonly id: string; readonly bytes?: number },
  { onProgress, ...call }: CallOptions & { readonly onProgress?: (percent: unknown) => void },
): Promise<void> {
  const task = { name: `ceph.images:${change}`, request, failure: `${failures[change]} ${request.name}` };
  await runAsAdmin(paths, { ...task, ...(onProgress && { onProgress }) }, call);
}
