import type { Argument, Command, Option } from "commander";
import { buildProgram } from "#cli/program.ts";

/** A program that is only looked at. */
const nowhere = { write: () => undefined, isTTY: false };
const program = await buildProgram({
  stdout: nowhere,
  stderr: nowhere,
  env: {},
  signal: new AbortController().signal,
  now: () => 0,
  pause: async () => undefined,
  ask: async () => null,
  every: () => () => undefined,
});

/** docs/reference/cli.md: every command with its arguments and options. */
export function cliPage(): string {
  return [
    "# `microceph`",
    "<!-- Written by scripts/generate-docs.ts. -->",
    `${program.description()}. Every command needs a running \`microcephd\`, except help and \`--version\`.`,
    "Results go to standard output. Warnings and errors go to standard error, as does progress if standard error is a terminal.",
    "Exit codes: 0 done, 1 failed, 2 invalid usage, 3 not ready, 4 refused for safety. [Errors](errors.md) lists every error code.",
    "[Commands and confirmations](../advanced/scripts.md#commands-and-confirmations) explains the verbs, the flags that confirm an operation, and the other spellings that work.",
    "## Options of every command",
    options(program.options),
    ...leaves(program).flatMap(({ path, command }) => section(path, command)),
  ]
    .filter((part) => part !== "")
    .join("\n\n")
    .concat("\n");
}

interface Leaf {
  readonly path: string;
  readonly command: Command;
}

function leaves(command: Command, path = command.name()): Leaf[] {
  if (command.commands.length === 0) return [{ path, command }];
  return command.commands.flatMap((child) => leaves(child, `${path} ${child.name()}`));
}

function section(path: string, command: Command): string[] {
  const usage = command.registeredArguments.map(argumentUsage).map((text) => ` ${text}`);
  return [
    `## \`${path}${usage.join("")}\``,
    `${command.description()}.`,
    command.registeredArguments
      .map((argument) => `- \`${argument.name()}\`: ${described(argument)}`)
      .join("\n"),
    options(command.options),
  ];
}

function argumentUsage(argument: Argument): string {
  const name = argument.name().toUpperCase() + (argument.variadic ? "…" : "");
  return argument.required ? name : `[${name}]`;
}

function options(list: readonly Option[]): string {
  return list
    .filter(({ hidden }) => !hidden)
    .map((option) => `- \`${option.flags}\`: ${described(option)}`)
    .join("\n");
}

function described(item: Argument | Option): string {
  const choices = item.argChoices ? ` (one of ${item.argChoices.join(", ")})` : "";
  const value = String(item.defaultValue ?? "");
  const fallback = value === "" ? "" : `; default ${value}`;
  return `${item.description}${choices}${fallback}`;
}
