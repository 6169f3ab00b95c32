import { createHash } from "node:crypto";
import { readFileSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { dirname, join } from "node:path";
import { type BuildOptions, build, type Metafile, type Plugin } from "esbuild";

const root = join(import.meta.dirname, "..", "..");

const shared: BuildOptions = {
  absWorkingDir: root,
  bundle: true,
  platform: "node",
  target: "node26",
  format: "cjs",
  define: { "import.meta.dirname": "__dirname", "import.meta.filename": "__filename" },
  minifySyntax: true,
  // Without comments the text is ASCII: V8 keeps one byte for each character, and a third fewer of them.
  minifyWhitespace: true,
  lineLimit: 160,
  legalComments: "none",
  logLevel: "warning",
};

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

/** The list of features awaits its imports. A function's text cannot, and need not: they are all in the bundle. */
const listedAtOnce: Plugin = {
  name: "listed-at-once",
  setup({ onLoad }) {
    onLoad({ filter: /\/src\/features\/[^/]+\.ts$/ }, ({ path }) => ({
      contents: readFileSync(path, "utf8").replaceAll("await import(", "require("),
      loader: "ts",
    }));
  },
};

/** Bundle a program as the text of one function, which src/start runs. */
export async function bundleProgram(
  entry: string,
  outfile: string,
  { lateModules = false }: { readonly lateModules?: boolean } = {},
): Promise<Metafile> {
  const blank = "0".repeat(64);
  const { metafile } = await build({
    ...shared,
    entryPoints: [entry],
    outfile,
    sourcemap: true,
    metafile: true,
    plugins: [
      inEnglish,
      noErrorPerPacket,
      noFunctionPerPath,
      optimizedLate,
      withoutUnused,
      listedAtOnce,
      ...(lateModules ? [loadedLate, quickCommander] : []),
    ],
    banner: { js: `//${blank}\n(function (require, __filename, __dirname) {` },
    footer: { js: "})" },
  });
  const text = readFileSync(outfile, "latin1");
  const id = createHash("sha256").update(text, "latin1").digest("hex");
  // Whoever starts the program reads it as latin1.
  if (/[^\0-\x7f]/.test(text) || !text.startsWith(`//${blank}\n`)) throw new Error(`${outfile} is not ASCII`);
  writeFileSync(outfile, text.replace(blank, id));
  return metafile;
}

/** Bundle what starts a program. */
export async function bundleStart(outfile: string): Promise<void> {
  await build({ ...shared, entryPoints: ["src/start/main.ts"], outfile });
}

/** Bundle the web page: page.html, page.js and page.css. */
export async function bundlePage(outdir: string): Promise<void> {
  await build({
    absWorkingDir: root,
    entryPoints: ["html", "tsx", "css"].map((kind) => `src/features/ui/page/page.${kind}`),
    loader: { ".html": "copy" },
    plugins: [listedAtOnce],
    outdir,
    bundle: true,
    minify: true,
    target: "es2022",
    logLevel: "warning",
  });
}
