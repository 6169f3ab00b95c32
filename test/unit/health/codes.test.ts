import { globSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { expect, it } from "vitest";
import { codesByTopic } from "#health/codes/topics.ts";

const explained = Object.values(codesByTopic).flatMap((codes) => Object.keys(codes));
const declarations = globSync(resolve(import.meta.dirname, "../../../src/**/*.ts"))
  .map((path) => ({ path, text: readFileSync(path, "utf8") }))
  .filter(({ path, text }) => path.includes("/incidents/rules/") || text.includes("defineCondition"))
  .map(({ text }) => text)
  .join("\n");

// The compiler checks only conditions, because a rule may pass on any code of Ceph.
it("explains every code of a rule or a condition", () => {
  const declared = [...declarations.matchAll(/\bcode: [^,\n]+/g)].flatMap(
    ([field]) => field.match(/(?<=")[A-Z_]+(?=")/g) ?? [],
  );
  expect(declared).toEqual(expect.arrayContaining(["HOST_DOWN", "MON_DOWN", "BACKUP_FAILED"]));
  // NO_ANSWER takes the place of Ceph's checks, and is explained with them.
  expect(declared.filter((code) => code !== "NO_ANSWER" && !explained.includes(code))).toEqual([]);
});

it("explains no code twice, and none that is no longer reported", () => {
  expect(explained).toEqual([...new Set(explained)]);
  expect(explained.filter((code) => !declarations.includes(`"${code}"`))).toEqual([]);
});
