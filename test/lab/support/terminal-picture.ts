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
  const scripts = ["run.sh", "terminal-picture.ts"].map((file) => join(checkout, "scripts", file));
  const svg = await run("sh", [...scripts, command], { input, deadlineMs: 60_000 });
  await writeFile(join(directory, `${name}.svg`), svg);
}
