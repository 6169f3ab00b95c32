import type { AnyFeature } from "../node/feature.ts";
import { list } from "./list.ts";

/** What `microcephd` can do. */
export const features: AnyFeature[] = [];
for (const [folder, routes] of Object.entries(list)) {
  if (routes !== null) features.push((await import(`./${folder}/feature.ts`)).feature);
}
