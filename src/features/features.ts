import type { AnyFeature } from "#node/feature.ts";
import { list } from "./list.ts";

/** What `microcephd` can do. */
export const features: AnyFeature[] = [];
for (const [directory, { api }] of Object.entries(list)) {
  // A bundler matches each variable of an import against one directory level.
  const [group, name] = directory.split("/");
  if (api !== null) features.push((await import(`./${group}/${name}/feature.ts`)).feature);
}
