// Build the snap from this checkout and the Ceph runtime into dist/packages:
//   package-snap.ts --lint | [--node ARCHITECTURE=PATH] [--allow-untested]
// dist/snap caches the stand-in for the base snap and the packing tools.
import { readFileSync, statSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { orExit } from "./debian/resolver-error.ts";
import { readNativeOptions } from "./package/native-options.ts";
import { setEarlierBuildsAside } from "./package/previous-packages.ts";
import { buildPrograms } from "./package/programs.ts";
import { buildRuntime } from "./package/runtime/build.ts";
import { baseStandIn, missingFromBase } from "./package/snap/base.ts";
import { lintProject, lintTree } from "./package/snap/lint.ts";
import { packSnap, packTools } from "./package/snap/pack.ts";
import { parseProject } from "./package/snap/project.ts";
import { hookFiles, snapTree, stageOwnFiles, stageRuntime } from "./package/snap/stage.ts";
import { buildVersion } from "./package/version.ts";

const root = join(import.meta.dirname, "..");
const work = join(root, "dist", "snap");

function refuse(faults: readonly string[]): void {
  if (faults.length === 0) return;
  for (const fault of faults) console.error(`Error: cannot build the snap: ${fault} [USAGE]`);
  process.exit(2);
}

const project = parseProject(readFileSync(join(root, "snap", "snap.yaml"), "utf8"));
refuse(lintProject(project));
if (process.argv.includes("--lint")) {
  console.log("package: snap.yaml has no fault");
  process.exit(0);
}
const { node, allowUntested } = readNativeOptions("snap");
const architecture = node.architecture.name;
const { version, changed } = buildVersion(root);
if (changed)
  console.error(
    "package: the checkout has changes that are not committed; they are in the snap all the same",
  );

const startedAt = performance.now();
const seconds = (): string => ((performance.now() - startedAt) / 1000).toFixed(1);
buildPrograms(root, [node]);
const runtime = orExit(() => buildRuntime(root, architecture, { allowUntested }));
const tree = join(work, "tree");
stageOwnFiles({ root, tree, project, version, node, runtime });
// The runtime is added after this check. It uses nothing from the base, and its own build has checked that.
refuse(missingFromBase(tree, baseStandIn(work), runtime.runTool));
stageRuntime(tree, runtime);
refuse(lintTree(project, snapTree(tree), hookFiles(root)));
console.log(`package: staged in ${seconds()} s`);
const target = join(root, "dist", "packages", `${project.name}_${version}_${architecture}.snap`);
packSnap(packTools(join(work, "tools")), tree, target);
setEarlierBuildsAside(dirname(target), "*.snap", [basename(target)]);
const mib = Math.round(statSync(target).size / 2 ** 20);
console.log(`package: ${basename(target)}, ${mib} MiB, after ${seconds()} s`);
