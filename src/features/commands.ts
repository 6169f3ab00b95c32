import type { CliCommand } from "../cli/command.ts";
import { list } from "./list.ts";

/** What `microceph` can do. */
export const commands: CliCommand[] = [];
for (const folder of Object.keys(list)) commands.push(...(await import(`./${folder}/commands.ts`)).commands);
