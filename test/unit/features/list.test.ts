import { globSync } from "node:fs";
import { dirname, resolve } from "node:path";
import { expect, it } from "vitest";
import type { CliCommand } from "#cli/command.ts";
import { loadCommands } from "#features/commands.ts";
import { features } from "#features/features.ts";
import { list } from "#features/list.ts";

const cwd = resolve(import.meta.dirname, "../../../src/features");
const foldersWith = (file: string): string[] => globSync(`*/*/${file}`, { cwd }).map(dirname).sort();
const served = Object.entries(list).flatMap(([folder, { api }]) =>
  api === null ? [] : { folder, names: Object.keys(api.routes).sort() },
);

it("lists the routes of every feature", () => {
  expect(served.map(({ folder }) => folder).sort()).toEqual(foldersWith("feature.ts"));
  expect(features.map(({ handlers }) => Object.keys(handlers).sort())).toEqual(
    served.map(({ names }) => names),
  );
});

it.each(foldersWith("commands.ts"))("lists the first words of the commands of %s", async (folder) => {
  const { commands }: { commands: CliCommand[] } = await import(`${cwd}/${folder}/commands.ts`);
  expect(new Set(list[folder as keyof typeof list]?.words)).toEqual(
    new Set(commands.map(({ path }) => path.split(" ")[0])),
  );
});

it.each([
  ["route", served.flatMap(({ names }) => names)],
  ["command", (await loadCommands()).map(({ path }) => path)],
  ["job", features.flatMap(({ jobs = [] }) => jobs.map(({ kind }) => kind))],
])("no %s takes the name of another", (_, names) => {
  expect(names.filter((name, at) => names.indexOf(name) !== at)).toEqual([]);
});
