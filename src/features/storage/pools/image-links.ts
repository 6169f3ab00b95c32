import { z } from "zod";
import { type AdminPaths, runAsAdmin } from "#ceph/command/admin-task.ts";

const timeoutMs = 120_000;
/** After this time, the scan reports what it has found so far. */
const scanSeconds = 100;

const imageLinks = z.object({
  images: z.array(
    z.object({
      /** `POOL/IMAGE` or `POOL/NAMESPACE/IMAGE`. */
      name: z.string(),
      inTrash: z.boolean(),
      dataPoolId: z.number(),
      /** The pools of the parents of the image and of its snapshots, and the source pool of an unfinished migration. */
      parentPools: z.array(z.string()),
    }),
  ),
  mirrored: z.array(z.object({ name: z.string(), isPrimary: z.boolean() })),
  /** The images that a client or a mirror daemon has mapped or open, with the addresses of their hosts. */
  open: z.array(z.object({ name: z.string(), hosts: z.array(z.string()) })),
  /** The pools in which some images could not be read. `images` still lists their other images. */
  unreadable: z.array(z.object({ pool: z.string(), reason: z.string() })),
});
export type ImageLinks = z.output<typeof imageLinks>;

/**
 * Reads which pools the images of the pools `linksIn` need, and which images of the pools `doomed` are mirrored or open.
 * It writes nothing, so it also works in a full cluster. Throws PROGRAM_FAILED, DEADLINE_EXCEEDED.
 */
export async function readImageLinks(
  paths: AdminPaths,
  pools: { readonly linksIn: readonly string[]; readonly doomed: readonly string[] },
  signal: AbortSignal,
): Promise<ImageLinks> {
  const request = { ...pools, seconds: scanSeconds };
  const task = { name: "ceph.image_links:read_links", request, failure: "could not list the images" };
  return imageLinks.parse(await runAsAdmin(paths, task, { deadlineMs: timeoutMs, signal }));
}
