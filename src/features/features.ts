import type { AnyFeature } from "../node/feature.ts";
import { list } from "./list.ts";

/** What `microcephd` can do. */
export const features: AnyFeature[] = [];
for (const [folder, { api }] of Object.entries(list)) {
  if (api !== null) features.push((await import(`./${folder}/feature.ts`)).feature);
}
