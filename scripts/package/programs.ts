import { buildFile } from "#version/build.ts";
import { helperScripts } from "../build/helper-scripts.ts";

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
