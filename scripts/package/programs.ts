import { spawnSync } from "node:child_process";
import { chmodSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { buildFile } from "#version/build.ts";
import { helperScripts } from "../build/helper-scripts.ts";
import type { PackagedNode } from "./node/choice.ts";
import { run } from "./run.ts";

/** What every package has of the checkout, by its path there: both programs, and what they read at run time. */
export const programs: readonly { readonly path: string; readonly mode: number }[] = [
  ...["bin/microceph", "bin/microcephd"].map((path) => ({ path, mode: 0o755 })),
  ...[...helperScripts().keys()].map((path) => ({
    path: `dist/${path}`,
    mode: path.endsWith(".sh") ? 0o755 : 0o644,
  })),
  ...[
    ...["dist/microceph.cjs", "dist/microceph.js", "dist/microceph.cache"],
    ...["dist/microcephd.cjs", "dist/microcephd.js", "dist/microcephd.cache"],
    ...["dist/page.html", "dist/page.js", "dist/page.css", "dist/automerge_wasm_bg.wasm"],
  ].map((path) => ({ path, mode: 0o644 })),
];

/** The file, beside `programs`, into which each package writes its own full version. */
export const buildPath = `dist/${buildFile}`;

/** Builds `dist`. If this machine can run one of the packaged builds of Node.js, that build creates the code caches. */
export function buildPrograms(root: string, nodes: readonly PackagedNode[]): void {
  run(nodes.find(runsHere)?.path ?? process.execPath, [join(root, "scripts/build.ts"), "--quiet"]);
}

/** Adds the result of `buildPrograms`, and the Node.js that runs it, to the tree of a self-contained package. */
export function addPrograms(root: string, tree: string, version: string, node: PackagedNode): void {
  const put = (path: string, content: string | Buffer, mode: number): void => {
    const file = join(tree, "usr/lib/microceph-mesh", path);
    mkdirSync(dirname(file), { recursive: true });
    writeFileSync(file, content);
    chmodSync(file, mode);
  };
  const hasCaches = runsHere(node);
  for (const { path, mode } of programs) {
    if (hasCaches || !path.endsWith(".cache")) put(path, readFileSync(join(root, path)), mode);
  }
  put(buildPath, `${version}\n`, 0o644);
  // The AppArmor profile names this path, and an update keeps a profile that the owner has edited.
  put(`node_modules/node-linux-${node.architecture.platform}/bin/node`, node.binary, 0o755);
}

function runsHere({ architecture, path }: PackagedNode): boolean {
  return architecture.platform === process.arch && spawnSync(path, ["--version"]).status === 0;
}
