import type { RunResult } from "#scripts/lab/run.ts";
import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";

const answerPrompts = `
import json, os, pty, re, sys
answers = json.loads(sys.argv[2])
pid, terminal = pty.fork()
if pid == 0:
    os.execvp("sh", ["sh", "-c", sys.argv[1]])
unanswered = b""
while True:
    try:
        shown = os.read(terminal, 4096)
    except OSError:
        break
    sys.stdout.buffer.write(shown)
    unanswered += shown
    for prompt, answer in answers.items():
        if re.search(prompt.encode() + rb"[^\\n]* $", unanswered):
            os.write(terminal, answer.encode() + b"\\n")
            unanswered = b""
sys.exit(os.waitstatus_to_exitcode(os.waitpid(pid, 0)[1]))`;

/**
 * Runs a command line in a terminal, and types an answer whenever its prompt appears. The keys of `answers` are regular
 * expressions. The result's `stdout` is everything that the terminal has shown.
 */
export function onTerminal(
  lab: Lab,
  node: string,
  line: string,
  answers: Readonly<Record<string, string>> = {},
): Promise<RunResult> {
  return lab.exec(node, ["python3", "-c", answerPrompts, line, JSON.stringify(answers)], minutes(4));
}
