import { isatty } from "node:tty";
import { pause } from "#api/client.ts";
import type { SavedLines } from "#files/saved-text.ts";
import type { Output } from "./io.ts";
import { runCli } from "./program.ts";

/** Exit code of a program ended by Ctrl-C, as shells report it. */
const interrupted = 130;

/** Taken only by commands that wait, because listening for a signal costs 5 ms of start-up. */
let interrupt: AbortController | undefined;
function interruptSignal(): AbortSignal {
  if (interrupt) return interrupt.signal;
  const controller = new AbortController();
  process.on("SIGINT", () => {
    // The first one ends the waiting in good order, the second one the program.
    if (controller.signal.aborted) process.exit(interrupted);
    controller.abort();
  });
  interrupt = controller;
  return controller.signal;
}

let lines: AsyncIterator<string> | undefined;
let piped: SavedLines | undefined;
let reader: { readonly terminal: boolean; close(): void } | undefined;
/** The next line of standard input; loaded only by the one command that asks. */
async function askOnTerminal(question: string, signal: AbortSignal, secret = false): Promise<string | null> {
  const isHidden = secret && isatty(0);
  if (lines === undefined && isatty(0)) {
    // An `import()` would have Node warn of how programs of ours are loaded, in the middle of the question.
    const { createInterface } = process.getBuiltinModule("node:readline");
    // On a terminal, readline does the echoing itself, and here it has no output to echo to.
    const input = createInterface({ input: process.stdin, terminal: isHidden, historySize: 0 });
    reader = input;
    lines = input[Symbol.asyncIterator]();
  }
  if (lines === undefined) {
    piped = new (await import("#files/saved-text.ts")).SavedLines();
    lines = piped.read(process.stdin);
  }
  // After a secret question, the terminal must echo the answers to ordinary questions again.
  if (reader?.terminal) process.stdin.setRawMode(isHidden);
  stderr.write(question);
  const aborted = new Promise<null>((resolve) => {
    signal.addEventListener("abort", () => resolve(null), { once: true });
  });
  const line = await Promise.race([lines.next().then(({ done, value }) => (done ? null : value)), aborted]);
  if (isHidden) stderr.write("\n");
  return line ?? null;
}

/** Texts that the system has not taken yet. */
let unwritten = 0;
/** Node makes a stream at the first look at it, which takes time: most commands need only one. */
function output(name: "stdout" | "stderr", descriptor: number): Output {
  let stream: NodeJS.WriteStream | undefined;
  return {
    isTTY: isatty(descriptor),
    get columns() {
      return process[name].columns;
    },
    write(text) {
      stream ??= process[name].on("error", (error: NodeJS.ErrnoException) => {
        // `microceph … | head` closes the pipe; nothing is left to say to it.
        process.exit(error.code === "EPIPE" ? 0 : 1);
      });
      unwritten += 1;
      stream.write(text, (error) => {
        if (!error) unwritten -= 1;
      });
    },
  };
}
const stderr = output("stderr", 2);

runCli(process.argv.slice(2), {
  stdout: output("stdout", 1),
  stderr,
  env: process.env,
  get signal() {
    return interruptSignal();
  },
  now: () => performance.now(),
  pause: (ms) => pause(ms, interruptSignal()),
  get isInteractive() {
    return isatty(0);
  },
  ask: (question, options) => askOnTerminal(question, interruptSignal(), options?.secret),
  pipedBytes: () => piped?.bytes,
  every: (ms, run) => {
    const timer = setInterval(run, ms);
    return () => clearInterval(timer);
  },
}).then((exitCode) => {
  // Standard input would keep the program.
  reader?.close();
  if (lines !== undefined) process.stdin.destroy();
  process.exitCode = exitCode;
  // Spares Node's tidying up. A failed command may have requests under way, and a slow reader has text to take.
  process.nextTick(() => exitCode === 0 && unwritten === 0 && process.exit());
});
