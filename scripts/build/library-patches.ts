import { readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname } from "node:path";
import type { Plugin } from "esbuild";

/**
 * Modules of Node's that load when they are first used. They were a sixth of what the CLI took over an empty Node
 * program; commander imports one of them and never needs it.
 */
const loadedLate: Plugin = {
  name: "loaded-late",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^node:(child_process|fs\/promises)$/ }, ({ path }) => ({
      path,
      namespace: "loaded-late",
    }));
    onLoad({ filter: /.*/, namespace: "loaded-late" }, ({ path }) => {
      const names = Object.keys(createRequire(import.meta.url)(path));
      const getters = names.map((name) => `get ${name}() { return load().${name}; },`);
      return {
        contents: `const load = () => process.getBuiltinModule("${path}");\nmodule.exports = {\n${getters.join("\n")}\n};`,
        loader: "js",
      };
    });
  },
};

/**
 * For a default import esbuild copies each property of the module, which wakes the lazy ones. And commander has V8 look
 * up a class of Unicode for the flags of each option, where ours are ASCII.
 */
const quickCommander: Plugin = {
  name: "quick-commander",
  setup({ onLoad }) {
    onLoad({ filter: /\/commander\/lib\/(command|option)\.js$/ }, ({ path }) => {
      const text = readFileSync(path, "utf8");
      const contents = text
        .replace("import process from 'node:process';", "")
        .replace(/^import (\w+) from ('node:\w+');/gm, "const $1 = require($2);")
        .replace("\\p{ID_Continue}", "\\w");
      if (contents === text) throw new Error(`${path} has changed: is this plugin still needed?`);
      return { contents, resolveDir: dirname(path) };
    });
  },
};

/** zod brings its messages in fifty languages, a third of a megabyte: ours are English. */
const inEnglish: Plugin = {
  name: "in-english",
  setup({ onLoad }) {
    onLoad({ filter: /[/\\]zod[/\\]v4[/\\]locales[/\\]index\.js$/ }, ({ path }) => ({
      contents: 'export { default as en } from "./en.js";',
      resolveDir: dirname(path),
    }));
  },
};

/** Replace the one occurrence of `text` in a dependency's file; `$&` in `by` stands for it. */
function replacing(filter: RegExp, text: string, by: string): Plugin {
  return {
    name: "replacing",
    setup({ onLoad }) {
      onLoad({ filter }, ({ path }) => {
        const source = readFileSync(path, "utf8");
        if (source.split(text).length !== 2)
          throw new Error(`${path} has changed: is this plugin still needed?`);
        return { contents: source.replace(text, by), resolveDir: dirname(path) };
      });
    },
  };
}

/**
 * libp2p learns that a packet is used up from a RangeError, whose stack trace was 6 % of the daemon's processor time at
 * rest. It stops at an empty buffer instead.
 */
const noErrorPerPacket = replacing(
  /@libp2p\/utils\/dist\/src\/length-prefixed-decoder\.js$/,
  "while (true) {",
  "while (this.buffer.byteLength > 0) {",
);

/** fastify's router compiles a function for each short part of a path. It searches for them, as for long ones. */
const noFunctionPerPath = replacing(
  /\/find-my-way\/lib\/node\.js$/,
  "const LONG_PREFIX_MIN_LENGTH = 16",
  "const LONG_PREFIX_MIN_LENGTH = 2",
);

/**
 * V8 optimizes Automerge after a few dozen changes, which costs more than the changes do. With this budget it does so
 * for large documents only. An instance copies the budget when it is made; V8's own is put back at once, because Node's
 * modules lose their code cache under any other.
 */
const optimizedLate = replacing(
  /\/nodejs\/automerge_wasm\.cjs$/,
  "let wasmInstance = new WebAssembly.Instance(wasmModule, __wbg_get_imports());",
  `require("node:v8").setFlagsFromString("--wasm-tiering-budget=1000000000");
  $&
  require("node:v8").setFlagsFromString("--wasm-tiering-budget=13000000");`,
);

/**
 * fastify loads compilers for JSON Schema, and its OpenAPI plugin a writer of YAML: a sixth of the daemon's text. Our
 * schemas are zod's and our document is JSON. Using one of them throws.
 */
const withoutUnused: Plugin = {
  name: "without-unused",
  setup({ onResolve, onLoad }) {
    onResolve({ filter: /^(@fastify\/(ajv|fast-json-stringify)-compiler|yaml)$/ }, ({ path, importer }) =>
      /\/node_modules\/@?fastify\//.test(importer) ? { path, namespace: "unused" } : undefined,
    );
    onLoad({ filter: /.*/, namespace: "unused" }, ({ path }) => ({
      contents: `const absent = () => { throw new Error("${path} is left out of the bundle"); };
        module.exports = ${path === "yaml" ? "{ parse: absent, stringify: absent }" : "() => absent"};`,
    }));
  },
};

/** What makes libraries smaller or quicker in both programs. */
export const libraryPatches: readonly Plugin[] = [
  inEnglish,
  noErrorPerPacket,
  noFunctionPerPath,
  optimizedLate,
  withoutUnused,
];
/** And what only a program needs that starts for each command. */
export const startPatches: readonly Plugin[] = [loadedLate, quickCommander];
