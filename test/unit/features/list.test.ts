import { globSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { expect, it } from "vitest";
import { commands } from "../../../src/features/commands.ts";
import { features } from "../../../src/features/features.ts";
import { list } from "../../../src/features/list.ts";

const cwd = resolve(import.meta.dirname, "../../../src/features");
const foldersWith = (file: string): string[] => globSync(`*/${file}`, { cwd }).map(dirname).sort();
const served = Object.entries(list).flatMap(([folder, one]) =>
  one === null ? [] : { folder, names: Object.keys(one.routes).sort() },
);

it("lists every folder that has commands, and the routes of every feature", () => {
  expect(Object.keys(list).sort()).toEqual(foldersWith("commands.ts"));
  expect(served.map(({ folder }) => folder).sort()).toEqual(foldersWith("feature.ts"));
  expect(features.map(({ handlers }) => Object.keys(handlers).sort())).toEqual(
    served.map(({ names }) => names),
  );
});

it.each([
  ["route", served.flatMap(({ names }) => names)],
  ["command", commands.map(({ path }) => path)],
  ["job", features.flatMap(({ jobs = [] }) => jobs.map(({ kind }) => kind))],
])("no %s takes the name of another", (_, names) => {
  expect(names.filter((name, at) => names.indexOf(name) !== at)).toEqual([]);
});
