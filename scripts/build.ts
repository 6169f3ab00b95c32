// Bundle the two programs into dist/, each as three files: NAME.cjs, which Node is started with, the program NAME.js,
// and NAME.cache, what V8 has compiled of it. A start is several times faster than from sources. The SBOM and the licence
// notices in dist/ list the libraries that the bundler has included.
//   build.ts [--quiet]
import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  mkdtempSync,
  renameSync,
  rmSync,
  utimesSync,
  writeFileSync,
} from "node:fs";
import { basename, dirname, join, relative } from "node:path";
import { buildFile } from "#version/build.ts";
import manifest from "../package.json" with { type: "json" };
import { bundlePage, bundleProgram, bundleScript } from "./build/bundle.ts";
import { makeCache } from "./build/cache.ts";
import { checkoutBuild } from "./build/checkout-build.ts";
import { helperScripts } from "./build/helper-scripts.ts";
import { bundledFiles, librariesOf } from "./build/libraries.ts";
import { licencesFile, licenceTexts, npmComponent, sbom, sbomFile } from "./build/notices.ts";

const root = join(import.meta.dirname, "..");
const dist = join(root, "dist");
const quiet = process.argv.includes("--quiet");

/** Files that the bundles read at run time, found beside themselves. */
function assets(): Map<string, string> {
  // Automerge's loader for Node reads this file from its own directory.
  const wasm = "node_modules/@automerge/automerge/dist/mjs/wasm_bindgen_output/nodejs/automerge_wasm_bg.wasm";
  return helperScripts().set(basename(wasm), join(root, wasm));
}

const startedAt = new Date();
mkdirSync(dist, { recursive: true });
const work = mkdtempSync(join(dist, ".build-"));
try {
  const at = (name: string): string => join(work, name);
  const metafiles = await Promise.all([
    bundleProgram("src/cli/main.ts", at("microceph.js")),
    bundleProgram("src/node/main.ts", at("microcephd.js")),
    bundleScript("src/start/main.ts", at("microceph.cjs")),
    bundleScript("src/start/main.ts", at("microcephd.cjs")),
    bundlePage(work),
  ]);
  const copied = assets();
  for (const [path, source] of copied) cpSync(source, at(path));
  makeCache(at("microceph.js"), ["status", "--help"]);
  makeCache(at("microcephd.js"), ["--help"]);
  // These files are written after the caches, whose bytes must not depend on the commit.
  const build = checkoutBuild(root);
  writeFileSync(at(buildFile), `${build}\n`);
  const sources = [
    ...metafiles.flatMap(bundledFiles),
    ...copied.values().map((path) => relative(root, path)),
  ];
  const libraries = librariesOf(root, sources);
  writeFileSync(at(sbomFile), sbom(libraries.map(npmComponent), build || manifest.version));
  writeFileSync(at(licencesFile), licenceTexts(libraries));
  // Younger sources than this make the build stale, also those changed while it ran.
  writeFileSync(join(work, ".built"), "");
  utimesSync(join(work, ".built"), startedAt, startedAt);
  // One rename each: a program that starts at this moment finds the old or the new file, never a part.
  const files = globSync("**/*.*", { cwd: work });
  for (const file of [...files, licencesFile, ".built"]) {
    mkdirSync(dirname(join(dist, file)), { recursive: true });
    renameSync(join(work, file), join(dist, file));
  }
} catch (error) {
  // esbuild has said what is wrong with the sources; anything else is said here.
  if (!(error instanceof Error && "errors" in error)) console.error(error);
  process.exitCode = 1;
} finally {
  rmSync(work, { recursive: true, force: true });
}
for (const stale of globSync(".build-*", { cwd: dist })) {
  // Left by a build that was killed; one that still runs holds the lock of setup.sh.
  if (existsSync(join(dist, stale))) rmSync(join(dist, stale), { recursive: true, force: true });
}
if (!quiet && process.exitCode === undefined)
  console.log(`built dist/ in ${((Date.now() - startedAt.getTime()) / 1000).toFixed(1)} s`);
