import { errorCodes } from "#errors/codes.ts";
import { type ExitCode, isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { logDetailsOf, shownLogLines } from "#health/log-quote.ts";
import type { CliIo } from "./io.ts";
import { paintFor } from "./render/paint.ts";
import { printable, printableJson } from "./render/sanitize.ts";

/** Print `Error: … [CODE]` and `Hint: …` on standard error; the exit code. */
export function reportFailure(
  thrown: unknown,
  io: CliIo,
  options: { readonly debug: boolean /** That was typed. */; readonly command: string },
): ExitCode {
  const error = isMicrocephError(thrown)
    ? thrown
    : new MicrocephError("INTERNAL", messageOf(thrown), { cause: thrown });
  const [headline, ...output] = messageLines(error);
  const paint = paintFor(io.stderr.isTTY, io.env);
  io.stderr.write(`${paint("red", "Error:")} ${printable(headline)} [${error.code}]\n`);
  for (const line of [...output, ...candidateLines(error), ...shownLogLines(logDetailsOf(error.data))])
    io.stderr.write(`  ${printable(line)}\n`);
  io.stderr.write(`${paint("dim", "Hint:")} ${printable(remedyOf(error, options.command))}\n`);
  if (options.debug) {
    io.stderr.write(`Data: ${printableJson(error.data)}\n`);
    const stack = thrown instanceof Error ? thrown.stack : undefined;
    // The message is in it, too.
    if (stack) io.stderr.write(`${stack.split("\n").map(printable).join("\n")}\n`);
  }
  return error.exitCode;
}

/** The headline, followed by the lines of a program's output that the message ends with. */
function messageLines({ message, data: { quoted } }: MicrocephError): [string, ...string[]] {
  if (typeof quoted !== "string" || !message.endsWith(`: ${quoted}`)) return [message];
  return [message.slice(0, -quoted.length - 2), ...quoted.split("\n").map((line) => `Output: ${line}`)];
}

function remedyOf(error: MicrocephError, command: string): string {
  if (error.remedy === errorCodes.USAGE.remedy) return `See \`${command} --help\`.`;
  // A fault of this program, not of the daemon: its log would not help.
  return error.cause !== undefined && error.code === "INTERNAL"
    ? "Run the command again with --debug and report the output."
    : error.remedy;
}

/** Nodes that an ambiguous name may have meant, unless the message has them. */
function candidateLines(error: MicrocephError): string[] {
  const { candidates } = error.data;
  if (!Array.isArray(candidates)) return [];
  return candidates
    .filter((candidate): candidate is { id: string; name: string } => typeof candidate?.id === "string")
    .filter(({ id }) => !error.message.includes(id))
    .map(({ id, name }) => `${name} ${id}`);
}
