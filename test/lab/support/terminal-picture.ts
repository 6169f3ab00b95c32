import { writeFile } from "node:fs/promises";
import { join } from "node:path";
import { checkout } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import type { Lab } from "./lab.ts";

const runInTerminal = "import os, pty, sys; sys.exit(os.waitstatus_to_exitcode(pty.spawn(sys.argv[1:])))";

/** Saves what a command shows in a terminal as NAME.svg, if MICROCEPH_SCREENSHOTS names a directory. */
export async function terminalPicture(lab: Lab, node: string, command: string, name: string): Promise<void> {
  const directory = process.env.MICROCEPH_SCREENSHOTS;
  if (directory === undefined) return;
  const inTerminal = `stty cols 110; env -u NO_COLOR TERM=xterm ${command}`;
  const input = await lab.run(node, ["python3", "-c", runInTerminal, "sh", "-c", inTerminal]);
  const script = join(checkout, "scripts/terminal-picture.ts");
  const svg = await run(process.execPath, [script, command], { input, deadlineMs: 60_000 });
  await writeFile(join(directory, `${name}.svg`), svg);
}
