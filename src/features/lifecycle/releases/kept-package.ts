// The file from which this host was installed. The package's `preinst` keeps a copy of it.
import { stat } from "node:fs/promises";
import { join } from "node:path";
import { ifPresent } from "#files/if-present.ts";
import { hashOfFile } from "./file-store.ts";
import { readPackageFields } from "./own-package.ts";
import type { ServedPackage } from "./package-server.ts";

export const keptPackagesDirectory = "/var/cache/microceph-mesh";

/** Undefined if this host has kept no package of the build. Throws USAGE if the file is damaged. */
export async function keptPackage(
  directory: string,
  build: string,
  signal: AbortSignal,
): Promise<(ServedPackage & { readonly architecture: string }) | undefined> {
  const location = join(directory, `${build}.deb`);
  const found = await ifPresent(stat(location));
  if (!found) return undefined;
  const { architecture } = await readPackageFields(location, signal);
  return { architecture, size: found.size, sha256: await hashOfFile(location, signal), location };
}
