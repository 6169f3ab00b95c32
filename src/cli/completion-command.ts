import { command } from "./command.ts";
import { completionScripts, type Shell } from "./completion-scripts.ts";

export const completionCommand = command(
  "completion",
  "Print a shell completion script, for example: source <(microceph completion bash)",
)
  .argument("<shell>", "which", Object.keys(completionScripts) as Shell[])
  .run(({ io, tell }, shell) => {
    const lines = completionScripts[shell].split("\n");
    tell(lines, (clean) => clean.join("\n"), io.stdout);
  });
