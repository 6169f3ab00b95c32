import { z } from "zod";
import type { Endpoint } from "#api/contract/endpoint.ts";
import { flag, refusal, type Shape, text } from "#api/contract/shape.ts";
import { imageBytes } from "#features/access/connect/contract.ts";

const imageName = z
  .string()
  .max(620)
  .regex(/^[^/\0]+(?:\/[^/\0]+){1,2}$/, "must be POOL/NAME, as `microceph image list` shows it")
  .describe("POOL/NAME or POOL/NAMESPACE/NAME");

export const namedImage = z.strictObject({
  name: imageName,
  id: z
    .string()
    .min(1)
    .max(64)
    .optional()
    .describe("act only on the image with this ID, and not on a later image of the same name"),
});
export type NamedImage = Shape<typeof namedImage>;

const imageRow = z.object({
  name: text.describe("POOL/NAME or POOL/NAMESPACE/NAME"),
  id: z.string(),
  data_pool: z.string().describe("the pool that stores the image's data"),
  bytes: z.number().nullable().describe("null if the image is partly deleted, or has RBD's old format 1"),
  used_bytes: z
    .number()
    .nullable()
    .describe(
      "the parts that were written, without snapshots, replicas and a clone's parent; null if the image has no valid object map",
    ),
  in_trash: z.boolean().describe("true if the image is in RBD's trash, where it still takes space"),
  clients: z.array(z.string()).describe("the clients of `microceph connect` whose key reaches the image"),
});
export type ImageRow = Shape<typeof imageRow>;

const imageList = z.object({
  images: z.array(imageRow),
  unreadable: z.array(z.string()).describe("the pools whose images could not all be read"),
});
export type ImageList = Shape<typeof imageList>;

const removalPlan = z.object({
  image: imageRow,
  snapshots: z.int().describe("number of snapshots that are deleted with the image"),
  refused: refusal,
});
export type ImageRemovalPlan = Shape<typeof removalPlan>;

const growth = z.object({
  name: text,
  bytes: z.number(),
  previous_bytes: z.number(),
  warnings: z.array(text),
});
export type ImageGrowth = Shape<typeof growth>;

export const imageEndpoints = {
  images: { summary: "List the RBD images of all pools, with their sizes and use", reply: imageList },
  growImage: {
    summary: "Enlarge an image; a smaller size is refused",
    body: namedImage.extend({ size: imageBytes.describe("the new size in bytes, rounded up to whole MiB") }),
    reply: growth,
  },
  planImageRemoval: {
    summary: "Show what the removal of an image would delete, or why it would be refused",
    query: namedImage,
    reply: removalPlan,
  },
  removeImage: {
    summary: "Delete an image and its snapshots, and end its snapshot policy; its backups are kept",
    body: namedImage.extend({ confirmed: flag("agree to delete the image's data") }),
    result: z.object({ name: text, snapshots: z.int() }),
  },
} as const satisfies Record<string, Endpoint>;
