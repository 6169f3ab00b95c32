import { mkdirSync, mkdtempDisposableSync, writeFileSync } from "node:fs";
import { tmpdir } from "node:os";
import { dirname, join } from "node:path";
import { expect, it } from "vitest";
import { findScripts, type ScriptFile, withoutExempt } from "#scripts/lint/script-files.ts";

it("finds scripts by their extension or interpreter, except in dependencies and builds", () => {
  using root = mkdtempDisposableSync(join(tmpdir(), "mc-scripts-"));
  const files = {
    ".ci/run": "#!/bin/bash\n",
    "bin/tool": "#!/usr/bin/env python3\n",
    "dist/built.py": "",
    LICENSE: "text\n#!/bin/sh\n",
    "node_modules/library/install.sh": "",
    "src/a/module.py": "",
    "test/library.sh": "",
  };
  for (const [path, text] of Object.entries(files)) {
    mkdirSync(dirname(join(root.path, path)), { recursive: true });
    writeFileSync(join(root.path, path), text);
  }
  const found = findScripts(root.path).map(({ path, language }) => `${path} ${language}`);
  expect(found.sort()).toEqual([
    ".ci/run shell",
    "bin/tool python",
    "src/a/module.py python",
    "test/library.sh shell",
  ]);
});

it("exempts a moved file, but not a new file that has the name of an exempt one", () => {
  const files = ["old/kept.sh", "new/kept.sh", "new/moved.sh"].map(
    (path): ScriptFile => ({ path, language: "shell" }),
  );
  expect(withoutExempt(files, ["old/kept.sh", "old/moved.sh"]).map(({ path }) => path)).toEqual([
    "new/kept.sh",
  ]);
});
