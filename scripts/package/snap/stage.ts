import { createHash } from "node:crypto";
import {
  accessSync,
  constants,
  cpSync,
  existsSync,
  globSync,
  lstatSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  readlinkSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { dirname, join, relative } from "node:path";
import type { Archive } from "../archive.ts";
import { run } from "../run.ts";
import type { SnapTree } from "./lint.ts";
import { stagePrograms } from "./programs.ts";
import { metaYaml, type SnapProject } from "./project.ts";

/**
 * What Ubuntu's base snap has, in Debian's words: this and all that it depends on is not staged once more, unless a part
 * names it.
 */
export const basePackages: readonly string[] = [
  ...["base-files", "bash", "coreutils", "dash", "debianutils", "findutils", "grep", "gzip", "hostname"],
  ...["libc-bin", "mount", "sed", "tar", "util-linux"],
];

export interface StageOptions {
  /** The checkout. */
  readonly root: string;
  /** Where the tree is, or comes to be; what is right in it is kept. */
  readonly tree: string;
  readonly project: SnapProject;
  readonly version: string;
  /** Debian's word: amd64, arm64. */
  readonly architecture: string;
}

/** Bring a tree of a snap up to date: the distribution's packages, our programs, hooks and `meta/snap.yaml`. */
export function stage(archive: Archive, options: StageOptions): void {
  const { root, tree, project, version, architecture } = options;
  stagePackages(archive, options);
  for (const path of ["usr/lib/microceph-mesh", "usr/share/doc/microceph-mesh", "meta"]) {
    rmSync(join(tree, path), { recursive: true, force: true });
  }
  stagePrograms(root, tree);
  cpSync(join(root, "snap", "local"), tree, { recursive: true });
  cpSync(join(root, "snap", "hooks"), join(tree, "meta", "hooks"), { recursive: true });
  writeFileSync(join(tree, "meta", "snap.yaml"), metaYaml(project, { version, architecture }));
}

/** The packages of all parts without what the base has; done again only when one of them, or how, has changed. */
function stagePackages(archive: Archive, { root, tree, project }: StageOptions): void {
  const parts = Object.values(project.parts);
  const wanted = parts.flatMap((part) => part["stage-packages"] ?? []);
  const leftOut = parts.flatMap((part) => part.prime ?? []).map((path) => path.slice(1));
  const files = notInBase(archive.closure(wanted), archive.closure(basePackages), wanted);
  const python = join(root, "scripts", "package", "snap", "python.sh");
  const how = JSON.stringify([files, leftOut, readFileSync(python, "utf8")]);
  const stamp = createHash("sha256").update(how).digest("hex");
  const stampFile = `${tree}.stamp`;
  if (existsSync(stampFile) && readFileSync(stampFile, "utf8") === stamp) return;
  rmSync(stampFile, { force: true });
  rmSync(tree, { recursive: true, force: true });
  archive.fetch(wanted);
  archive.unpack(files, tree);
  normalize(tree);
  for (const path of leftOut.flatMap((pattern) => globSync(pattern, { cwd: tree }))) {
    rmSync(join(tree, path), { recursive: true, force: true });
  }
  // The interpreter may need a newer C library than this machine's.
  const libc = `${tree}.libc`;
  rmSync(libc, { recursive: true, force: true });
  archive.fetch(["libc6"]);
  archive.unpack(
    archive.closure(["libc6"]).filter((file) => file.startsWith("libc6_")),
    libc,
  );
  run("sh", [python, tree, libc]);
  rmSync(libc, { recursive: true });
  mkdirSync(join(tree, "usr", "share", "microceph"), { recursive: true });
  writeFileSync(join(tree, "usr", "share", "microceph", "packages"), `${files.join("\n")}\n`);
  writeFileSync(stampFile, stamp);
}

/**
 * The packages' files that the snap brings itself. As snapcraft does it, those that are named stay though the base has
 * them: a confined snap may run few programs of its base's.
 */
export function notInBase(
  files: readonly string[],
  base: readonly string[],
  named: readonly string[],
): string[] {
  return files.filter((file) => !base.includes(file) || named.includes(file.split("_")[0] ?? ""));
}

/**
 * As snapcraft does it: absolute links lead to what is in the tree, not to the base's, and no program runs as its owner,
 * which no store takes.
 */
export function normalize(tree: string): void {
  run("find", [tree, "-type", "f", "-perm", "/6000", "-exec", "chmod", "ug-s", "{}", "+"]);
  const links = run("find", [tree, "-type", "l", "-lname", "/*"]).split("\n").filter(Boolean);
  for (const link of links) {
    const target = join(tree, readlinkSync(link));
    if (lstatSync(target, { throwIfNoEntry: false }) === undefined) continue;
    rmSync(link);
    symlinkSync(relative(dirname(link), target), link);
  }
}

export function hookFiles(root: string): string[] {
  return readdirSync(join(root, "snap", "hooks")).sort();
}

export function snapTree(folder: string): SnapTree {
  const kind = (path: string) => statSync(join(folder, path), { throwIfNoEntry: false });
  return {
    isFolder: (path) => kind(path)?.isDirectory() === true,
    isProgram: (path) => {
      if (kind(path)?.isFile() !== true) return false;
      try {
        accessSync(join(folder, path), constants.X_OK);
        return true;
      } catch {
        return false;
      }
    },
  };
}
