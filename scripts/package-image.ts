// Build the container image for this machine's architecture into dist/packages:
//   package-image.ts [--node ARCHITECTURE=PATH] [--allow-untested]
import { spawnSync } from "node:child_process";
import { globSync, mkdirSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { orExit } from "./debian/resolver-error.ts";
import { buildImage, imageName } from "./package/image.ts";
import { readNativeOptions } from "./package/native-options.ts";
import { buildPrograms } from "./package/programs.ts";
import { buildRuntime } from "./package/runtime/build.ts";
import { buildVersion } from "./package/version.ts";

const { node, allowUntested } = readNativeOptions("image");
const { architecture } = node;
if (["buildah", "gcc"].some((program) => spawnSync(program, ["--version"]).error !== undefined)) {
  console.error(
    "Error: The build needs buildah and gcc: apt-get install buildah gcc libc6-dev [MISSING_PROGRAM]",
  );
  process.exit(3);
}

const root = join(import.meta.dirname, "..");
const directory = join(root, "dist", "packages");
const build = buildVersion(root);
buildPrograms(root, [node]);
const runtime = orExit(() => buildRuntime(root, architecture.name, { allowUntested }));
const version = `${build.version}+${runtime.version}`;
const work = join(directory, ".image");
const target = join(work, "image.tar");
const file = join(directory, `microceph-s3_${version}_${architecture.name}.tar`);
rmSync(work, { recursive: true, force: true });
mkdirSync(work, { recursive: true });
try {
  const packages = orExit(() =>
    buildImage({ root, work, target, version, node, epoch: build.epoch, runtime }),
  );
  // The manual names the archive by a pattern. An engine keeps the earlier images that it has loaded.
  for (const earlier of globSync("microceph-s3_*.tar", { cwd: directory })) rmSync(join(directory, earlier));
  // A publication needs the sources of these packages.
  writeFileSync(join(directory, "image-packages.json"), JSON.stringify(packages));
  renameSync(target, file);
} finally {
  rmSync(work, { recursive: true, force: true });
}
console.log(`package: ${file} holds the image ${imageName}`);
