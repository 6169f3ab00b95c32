import type { Command } from "commander";
import { truth } from "./option-values.ts";

const isTruth = (text = ""): boolean => /^(?:true|false|[01tf])$/i.test(text);

/**
 * Rewrites the switches of a command line from the syntax of MicroCeph's Go library to commander's. There, every switch
 * takes `=true` or `=false`, and none takes the next argument as its value. Throws USAGE.
 */
export function withPlainSwitches(typed: Command, args: readonly string[]): string[] {
  // A command's last word may be left out, so the options of its subcommands count too.
  const options = [typed, ...typed.commands].flatMap((command) => command.options);
  for (let parent = typed.parent; parent !== null; parent = parent.parent) options.push(...parent.options);
  let result: string[] = [];
  for (const [at, arg] of args.entries()) {
    if (arg === "--") return [...result, ...args.slice(at)];
    const [, name, value] = /^(--[\w-]+)(?:=(.*))?$/.exec(arg) ?? [];
    const option = options.find(({ long }) => name !== undefined && long === name);
    if (option?.isBoolean() && value !== undefined) {
      result = result.filter((earlier) => earlier !== name);
      if (truth(value)) result.push(`${name}`);
    } else if (option?.flags.endsWith("[bool]") && value === undefined && !isTruth(args[at + 1])) {
      result.push(`${name}=true`);
    } else result.push(arg);
  }
  return result;
}
