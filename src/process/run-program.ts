import { Readable } from "node:stream";
import { StringDecoder } from "node:string_decoder";
import { getSystemErrorMap } from "node:util";
import { execa } from "execa";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { Program } from "./programs.ts";

export interface RunOptions {
  /** Milliseconds after which the program is killed, or `Infinity`. */
  readonly deadlineMs: number;
  readonly signal?: AbortSignal;
  /** Milliseconds between SIGTERM and SIGKILL when the program is stopped; default 2000. */
  readonly killAfterMs?: number;
  /** Text for its standard input. */
  readonly input?: string;
  readonly cwd?: string;
  readonly env?: Readonly<Record<string, string>>;
  /** Texts replaced by `***` in every error message. */
  readonly secrets?: readonly string[];
  /** What in its standard error says why it failed; default the last lines. */
  readonly cause?: RegExp;
  /** Exit codes that are no failure; default only 0. */
  readonly okCodes?: readonly number[];
  /**
   * Receives each line of output as it is printed, and must not throw. The output is then not collected, except for the
   * end of the standard error.
   */
  readonly onLine?: (line: string, stream: "stdout" | "stderr") => void;
  /** The characters that end a line for `onLine`; by default only a line feed. */
  readonly lineEnd?: RegExp;
  /** Receives each line that the program writes to descriptor 3, and must not throw. */
  readonly onMessage?: (line: string) => void;
  /** What errors call the program, instead of its name. */
  readonly title?: string;
}

export interface RunResult {
  readonly exitCode: number;
  readonly stdout: string;
  readonly stderr: string;
}

const outputLimit = 16 * 1024 * 1024;
const keptErrorLines = 40;
const longestQuote = 4000;

/**
 * Run a program to its end with an argument array, a deadline and an output cap.
 * Throws MISSING_PROGRAM, DEADLINE_EXCEEDED, CANCELLED or PROGRAM_FAILED (data: program, exitCode, stderr, and
 * `quoted`, which is the output in the message).
 */
export async function runProgram(
  started: Program,
  args: readonly string[],
  options: RunOptions,
): Promise<RunResult> {
  // `setpriv --pdeathsig SIGNAL PROGRAM` becomes that program, so errors name it.
  const program =
    options.title ?? (started === "setpriv" && args[0] === "--pdeathsig" ? args[2] : undefined) ?? started;
  const redact = (text: string): string =>
    (options.secrets ?? []).reduce(
      (all, secret) => (secret === "" ? all : all.replaceAll(secret, "***")),
      text,
    );
  const { onLine, onMessage, input } = options;
  const running = execa(started, args, {
    reject: false,
    buffer: onLine === undefined,
    // What is left of a lease is no whole number, and execa takes nothing else.
    timeout: options.deadlineMs === Number.POSITIVE_INFINITY ? 0 : Math.max(1, Math.ceil(options.deadlineMs)),
    forceKillAfterDelay: options.killAfterMs ?? 2000,
    maxBuffer: outputLimit,
    stripFinalNewline: true,
    ...(options.signal ? { cancelSignal: options.signal } : {}),
    ...(options.cwd ? { cwd: options.cwd } : {}),
    ...(options.env ? { env: options.env } : {}),
    ...(input !== undefined && { input }),
    stdio: [input === undefined ? "ignore" : "pipe", "pipe", "pipe", onMessage ? "pipe" : "ignore"],
  });
  const messages: unknown = running.stdio[3];
  if (onMessage && messages instanceof Readable) forEachLine(messages, "\n", onMessage);
  const lastErrors: string[] = [];
  for (const stream of onLine === undefined ? [] : (["stdout", "stderr"] as const)) {
    forEachLine(running[stream], options.lineEnd ?? "\n", (line) => {
      if (stream === "stderr" && lastErrors.push(line) > keptErrorLines) lastErrors.shift();
      onLine?.(redact(line), stream);
    });
  }
  const result = await running;
  if (result.timedOut) {
    throw new MicrocephError("DEADLINE_EXCEEDED", `${program} did not finish in ${options.deadlineMs} ms`, {
      data: { program, deadlineMs: options.deadlineMs },
    });
  }
  if (result.isCanceled)
    throw new MicrocephError("CANCELLED", `${program} was cancelled`, { data: { program } });
  const exitCode = result.exitCode;
  const stderr = redact(String(result.stderr ?? lastErrors.join("\n")));
  if (result.isMaxBuffer) {
    throw failure(program, `printed more than ${outputLimit} characters`, { exitCode, stderr });
  }
  if (exitCode === undefined && result.signal === undefined) {
    const known = [...getSystemErrorMap().values()].find(([code]) => code === result.code);
    throw notStarted(started, known?.[1] ?? redact(result.originalMessage ?? "no reason is known"));
  }
  const refusal = /^setpriv: failed to execute .*: (.+)$/.exec(stderr)?.[1];
  if (refusal !== undefined) throw notStarted(program, refusal.toLowerCase());
  if (exitCode === undefined || !(options.okCodes ?? [0]).includes(exitCode)) {
    const ending = exitCode === undefined ? `was killed by ${result.signal}` : `ended with ${exitCode}`;
    throw failure(
      program,
      ending,
      { exitCode, signal: result.signal, stderr },
      options.cause?.exec(stderr)?.[0],
    );
  }
  return { exitCode, stdout: String(result.stdout ?? ""), stderr };
}

/** Node's `readline` would also end a line at U+2028, U+2029 and a carriage return, which a name can contain. */
function forEachLine(stream: Readable, lineEnd: string | RegExp, onLine: (line: string) => void): void {
  const decoder = new StringDecoder();
  let rest = "";
  stream
    // The program's result reports a failed stream.
    .on("error", () => undefined)
    .on("data", (chunk: Buffer) => {
      const lines = decoder.write(chunk).split(lineEnd);
      lines[0] = rest + lines[0];
      rest = lines.pop() ?? "";
      for (const line of lines) onLine(line);
    })
    .on("end", () => {
      rest += decoder.end();
      if (rest !== "") onLine(rest);
    });
}

function notStarted(program: string, reason: string): MicrocephError {
  return reason === "no such file or directory"
    ? new MicrocephError("MISSING_PROGRAM", `${program} is not installed`, { data: { program } })
    : failure(program, "cannot be executed", { exitCode: undefined, stderr: reason });
}

interface Ending {
  readonly exitCode: number | undefined;
  readonly signal?: string | undefined;
  readonly stderr: string;
}

function failure(
  program: string,
  ending: string,
  { exitCode, signal, stderr }: Ending,
  why = stderr.split("\n").slice(-6).join("\n"),
): MicrocephError {
  return new MicrocephError("PROGRAM_FAILED", `${program} ${ending}${why ? `: ${why}` : ""}`, {
    data: {
      program,
      exitCode: exitCode ?? null,
      ...(signal && { signal }),
      stderr: stderr.slice(-4000),
      ...(why && why.length <= longestQuote && { quoted: why }),
    },
  });
}
