// Every code has a case in which an owner follows its advice on real Ceph, or an entry in the list of the other codes.
import { globSync, readFileSync } from "node:fs";
import { resolve } from "node:path";
import { expect, it } from "vitest";
import { cephChecks } from "#health/ceph-checks.ts";
import { codesByTopic } from "#health/codes/topics.ts";
import { releaseSelection } from "#scripts/verify/release-check.ts";
import { codesWithoutCase } from "#test/lab/support/owner/codes-without-case.ts";

const root = resolve(import.meta.dirname, "../..");
const codes = new Set([...Object.values(codesByTopic), cephChecks].flatMap((table) => Object.keys(table)));
const listed = Object.values(codesWithoutCase).flatMap((line) => line.trim().split(/\s+/));

/** A declaration counts only directly above a test, in a file that plays the owner. */
function casesIn(file: string): string[] {
  const text = readFileSync(file, "utf8");
  if (!text.includes("followAdvice(")) return [];
  const declarations = text.matchAll(/^ *\/\/ Advice: (.+)\n *(?:it|rootTest)\(/gm);
  return [...declarations].flatMap(([, names = ""]) => names.split(", "));
}
const followed = globSync(`${root}/test/{lab,long}/*.test.ts`).flatMap(casesIn);

it("every code has a case or an entry in the list", () => {
  const remedy =
    "Write `// Advice: CODE` above a test that calls followAdvice, or extend codes-without-case.ts";
  const forgotten = [...codes].filter((code) => !followed.includes(code) && !listed.includes(code));
  expect(forgotten, remedy).toEqual([]);
});

it("the list names only codes that exist and have no case, each once", () => {
  const isWrong = (code: string, index: number): boolean =>
    !codes.has(code) || followed.includes(code) || listed.indexOf(code) !== index;
  expect(listed.filter(isWrong)).toEqual([]);
  expect(followed.filter((code) => !codes.has(code))).toEqual([]);
});

it("the release check follows the advice for at least five codes", () => {
  const files = releaseSelection.flatMap((name) => globSync(`${root}/test/long/${name}.test.ts`));
  expect(new Set(files.flatMap(casesIn)).size).toBeGreaterThanOrEqual(5);
});
