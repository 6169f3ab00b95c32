import type { Feature } from "#node/feature.ts";
import { imageEndpoints } from "./contract.ts";
import { growImage, listImages } from "./images.ts";
import { planImageRemoval, removeImage, removeImageJob } from "./remove-image.ts";

/** RBD images, which the web page calls virtual disks: listing, enlarging and deleting them. */
export const feature: Feature<typeof imageEndpoints> = {
  endpoints: imageEndpoints,
  jobs: [removeImageJob],
  handlers: { images: listImages, growImage, planImageRemoval, removeImage },
};
