import { Argument, type Command } from "commander";
import { completionScripts, type Shell } from "./completion-scripts.ts";
import type { CliIo } from "./io.ts";
import { Session } from "./session.ts";

/** `microceph completion` */
export function addCompletionCommand(program: Command, io: CliIo): void {
  program
    .command("completion")
    .description("Print a shell's completion script: . <(microceph completion bash)")
    .addArgument(new Argument("<shell>", "which").choices(Object.keys(completionScripts)))
    .action(async (shell: Shell, _options: object, command: Command) => {
      const lines = completionScripts[shell].split("\n");
      new Session(io, command).tell(lines, (clean) => clean.join("\n"), io.stdout);
    });
}
