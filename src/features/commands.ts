import type { CliCommand } from "#cli/command.ts";
import { list } from "./list.ts";

/** The commands of the features that have this word, and no other is loaded; of all where none has it. */
export async function loadCommands(word?: string): Promise<CliCommand[]> {
  const all = Object.entries<{ readonly words: string[] }>(list).filter(([, { words }]) => words.length > 0);
  const named = all.filter(([, { words }]) => words.some((one) => one === word));
  const commands: CliCommand[] = [];
  for (const [directory] of named.length > 0 ? named : all) {
    const [group, name] = directory.split("/");
    commands.push(...(await import(`./${group}/${name}/commands.ts`)).commands);
  }
  return commands;
}
