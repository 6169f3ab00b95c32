import type { CliIo } from "./io.ts";

/** Whether a person at a terminal runs the command, as opposed to a script. */
export function isPerson({ io, format }: { readonly io: CliIo; readonly format: string }): boolean {
  return io.isInteractive === true && io.stdout.isTTY && io.stderr.isTTY && format === "table";
}

/** Asks a question whose default answer is no. */
export async function answersYes(io: CliIo, question: string): Promise<boolean> {
  return /^y(?:es)?$/i.test((await io.ask(`${question} [y/N] `))?.trim() ?? "");
}
