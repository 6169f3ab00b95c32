import { globSync } from "node:fs";
import { dirname, join } from "node:path";
import { builtPackage } from "./stock-tree.ts";

/** The package for another architecture, which lies beside the package under test. */
export function foreignPackage(architecture: string): string {
  const directory = dirname(builtPackage());
  const [found] = globSync(join(directory, `microceph-mesh_*_${architecture}.deb`));
  if (found !== undefined) return found;
  throw new Error(
    `${directory} contains no package for ${architecture}. Run: npm run package -- --architecture amd64 --architecture ${architecture} --node ${architecture}=PATH`,
  );
}
