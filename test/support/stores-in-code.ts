// Finds every place in which the product stores something, from the features' declarations and the source code.
import { globSync, readFileSync } from "node:fs";
import { createRequire } from "node:module";
import { join, relative, resolve } from "node:path";
import { z } from "zod";
import { features } from "#features/features.ts";
import { declarationsOf } from "#node/feature.ts";
import { keyOf } from "#state/document/entries.ts";

const root = resolve(import.meta.dirname, "../../src");

/** The calls that write to a store. The first group is the beginning of the key's expression. */
const writes: Readonly<Record<string, RegExp>> = {
  setting: /\.setSetting\(\s*([^,{]+)[,{]/g,
  "config-key": /(?:\.setSecret\(|"config-key",\s*"set",)\s*([^,{]+)[,{]/g,
  // The first argument of an `EntryKind` is the document.
  local: /\.put\(\s*(?![\w.#]*document\b|[\s{])([^,{]+)[,{]/g,
  table: /CREATE TABLE (?:IF NOT EXISTS )?(\w+)/g,
};

/** The constant beginning of a key's expression, following names through `const`, `function` and `import`. */
function prefixOf(expression: string, file: string, depth = 0): string | undefined {
  const literal = /^["`]([^"`$]+)/.exec(expression)?.[1];
  const name = /^(?:`\$\{)?(\w+)(?![\w.])/.exec(expression)?.[1];
  if (literal !== undefined || name === undefined || depth > 4) return literal;
  const code = readFileSync(file, "utf8");
  const definition = new RegExp(
    `^(?:export )?(?:const ${name} = (?:\\([^)]*\\): string =>\\s+)?|function ${name}\\([^)]*\\): string \\{\\s+return )(.*)`,
    "m",
  ).exec(code)?.[1];
  if (definition !== undefined) return prefixOf(definition, file, depth + 1);
  const from = new RegExp(`import \\{[^}]*\\b${name}\\b[^}]*\\} from "([.#][^"]+)"`).exec(code)?.[1];
  return from === undefined ? undefined : prefixOf(name, createRequire(file).resolve(from), depth + 1);
}

/** The stores that a file writes to. A key that is computed is named by the file and the expression. */
function storesWrittenBy(file: string): string[] {
  const code = readFileSync(file, "utf8");
  return Object.entries(writes).flatMap(([kind, pattern]) =>
    [...code.matchAll(pattern)].map(({ 0: call, 1: key = "", index }) => {
      if (kind === "table") return `table ${key}`;
      const expression = code.slice(index + call.lastIndexOf(key));
      const name = /[\w.#]+/.exec(expression)?.[0];
      return `${kind} ${prefixOf(expression, file) ?? `${relative(root, file)}:${name}`}`;
    }),
  );
}

/** Each store as `KIND NAME`, sorted. */
export function storesInCode(): string[] {
  const { entries, operationSettings } = declarationsOf(features);
  const secrets = features
    .flatMap((feature) => feature.secrets ?? [])
    .flatMap(({ name, schema }) =>
      schema instanceof z.ZodObject ? Object.keys(schema.shape).map((field) => `${name}.${field}`) : name,
    );
  const files = globSync("**/*.ts", { cwd: root }).filter((file) => !file.startsWith("web/"));
  const stores = [
    ...Object.keys(keyOf).map((section) => `section ${section}`),
    ...entries.map(({ spec }) => `entry ${spec.key}`),
    ...operationSettings.map((name) => `setting ${name}`),
    ...secrets.map((name) => `secret ${name}`),
    ...files.flatMap((file) => storesWrittenBy(join(root, file))),
  ];
  return [...new Set(stores)].sort();
}
