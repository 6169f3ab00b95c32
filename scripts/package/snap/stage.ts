import {
  accessSync,
  constants,
  copyFileSync,
  cpSync,
  existsSync,
  mkdirSync,
  readdirSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative } from "node:path";
import type { PackagedNode } from "../node/choice.ts";
import { run } from "../run.ts";
import type { Runtime } from "../runtime/build.ts";
import { hostTools, runtimePrograms } from "../runtime/contents.ts";
import { loaderIn } from "../runtime/tools.ts";
import type { SnapTree } from "./lint.ts";
import { stagePrograms } from "./programs.ts";
import { metaYaml, type SnapProject } from "./project.ts";

export interface StageOptions {
  /** The checkout. */
  readonly root: string;
  /** The directory to fill. Its previous contents are deleted. */
  readonly tree: string;
  readonly project: SnapProject;
  readonly version: string;
  /** The snap gets the architecture of this build of Node.js. */
  readonly node: PackagedNode;
  readonly runtime: Runtime;
}

/** Create the tree of a snap with everything that runs on the base's libraries: Node, our programs and the hooks. */
export function stageOwnFiles({ root, tree, project, version, node, runtime }: StageOptions): void {
  const architecture = node.architecture.name;
  rmSync(tree, { recursive: true, force: true });
  stagePrograms(root, tree, node, runtime.packages);
  cpSync(join(root, "snap", "local"), tree, { recursive: true });
  cpSync(join(root, "snap", "hooks"), join(tree, "meta", "hooks"), { recursive: true });
  writeFileSync(join(tree, "meta", "snap.yaml"), metaYaml(project, { version, architecture }));
  // Node needs libatomic, which the base lacks. A layout needs netconfig at a path without symbolic links.
  for (const path of [join(dirname(loaderIn(runtime.tree)), "libatomic.so.1"), "etc/netconfig"]) {
    copyFileSync(join(runtime.tree, path), withParent(join(tree, path)));
  }
}

/** Add the Ceph runtime to the tree, and put its programs on the snap's PATH, where they precede those of the base. */
export function stageRuntime(tree: string, { tree: built, manifest: { prefix } }: Runtime): void {
  const isSameFileSystem = statSync(built).dev === statSync(tree).dev;
  run("cp", [isSameFileSystem ? "-al" : "-a", built, withParent(join(tree, prefix))]);
  const link = (path: string, target: string): void =>
    symlinkSync(relative(dirname(join(tree, path)), join(tree, target)), withParent(join(tree, path)));
  link("usr/lib/microceph-mesh/runtime", prefix);
  for (const name of runtimePrograms) link(`usr/bin/${name}`, "bin/runtime-program");
  for (const name of hostTools) link(`usr/sbin/${name}`, `${prefix}/host-tools/${name}`);
}

function withParent(path: string): string {
  mkdirSync(dirname(path), { recursive: true });
  return path;
}

export function hookFiles(root: string): string[] {
  return readdirSync(join(root, "snap", "hooks")).sort();
}

export function snapTree(folder: string): SnapTree {
  return {
    exists: (path) => existsSync(join(folder, path)),
    isProgram: (path) => {
      if (statSync(join(folder, path), { throwIfNoEntry: false })?.isFile() !== true) return false;
      try {
        accessSync(join(folder, path), constants.X_OK);
        return true;
      } catch {
        return false;
      }
    },
  };
}
