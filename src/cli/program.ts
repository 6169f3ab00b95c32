import { Command, CommanderError, Help, Option } from "commander";
import { type ExitCode, MicrocephError } from "#errors/microceph-error.ts";
import { loadCommands } from "#features/commands.ts";
import { installedVersions } from "#version/installed.ts";
import { withPlainSwitches } from "./boolean-flags.ts";
import { type CliCommand, command, pathOf } from "./command.ts";
import { candidates } from "./completion.ts";
import { completionScripts, type Shell } from "./completion-scripts.ts";
import { reportFailure } from "./failure.ts";
import { helpFooter } from "./help-footer.ts";
import { groupForHelp, shortHelp } from "./help-order.ts";
import type { CliIo } from "./io.ts";
import { withOptionNames } from "./option-names.ts";
import { line } from "./render/words.ts";
import { formats, Session } from "./session.ts";

const completionCommand = command(
  "completion",
  "Print a shell completion script, for example: source <(microceph completion bash)",
)
  .argument("<shell>", "which", Object.keys(completionScripts) as Shell[])
  .run(({ io, tell }, shell) => {
    const lines = completionScripts[shell].split("\n");
    tell(lines, (clean) => clean.join("\n"), io.stdout);
  });

const versionDeadlineMs = 2_000;

/**
 * The command line: with all commands for help, for the reference page and where the arguments name none of them;
 * else with those of the named group alone, because describing all takes longer than running most of them.
 */
export async function buildProgram(io: CliIo, args: readonly string[] = []): Promise<Command> {
  const program = new Command("microceph")
    .description("Set up and manage a self-clustering Ceph storage cluster")
    .version(
      "",
      "--version",
      "print the versions of MicroCeph Mesh, Ceph, etcd and the mesh protocol, and the installed and running builds",
    )
    .helpOption("-h, --help", "print help")
    .option(
      "--state-dir <dir>",
      "state directory of the daemon (default: MICROCEPH_STATE_DIR, or /var/lib/microceph)",
    )
    .addOption(
      new Option("--format <format>", "output format; csv and compact work only for lists")
        .choices(formats)
        .default("table"),
    )
    .option("-d, --debug", "print API requests, error data and stack traces")
    .option("-v, --verbose", "print API requests")
    .exitOverride()
    .configureHelp({
      formatHelp(this: Help, command, helper) {
        const isShort = command.parent === null && !args.includes("--all");
        return Help.prototype.formatHelp.call(this, command, isShort ? shortHelp(helper) : helper);
      },
      optionDescription(this: Help, option) {
        // The default of a repeatable option is an empty list; its description says what that means.
        return Help.prototype.optionDescription.call(this, option).replace(" (default: [])", "");
      },
    })
    .addHelpText("afterAll", ({ command }) => helpFooter(command))
    .configureOutput({
      // The versions are asked of the programs first.
      writeOut: (text) => (text === "\n" ? undefined : io.stdout.write(text)),
      // Usage errors are reported with their code, once, in runCli.
      writeErr: () => undefined,
    });
  const [word, next] = commandWords(program, args);
  const commands = [...(await loadCommands(word)), completionCommand];
  const below = (group = "") => commands.filter(({ path }) => `${path} `.startsWith(`${group} `));
  const named = [below(`${word} ${next}`), below(word)].find((found) => found.length > 0);
  attach(program, named ?? commands, io);
  for (const command of [program, ...program.commands]) {
    groupForHelp(command);
    if (command.commands.length > 0) command.usage("[options] COMMAND");
  }
  return program;
}

/** Adds the commands to the program. A group is created when a path first names it. */
function attach(program: Command, commands: readonly CliCommand[], io: CliIo): void {
  const made = new Map([["", program]]);
  const at = (path: string): Command => {
    const [, group = "", bracket, name = ""] = /^(?:(.*) )?(\[)?([\w-]+)/.exec(path) ?? [];
    const known = made.get(path);
    if (known !== undefined) return known;
    const created = at(group).command(name, { isDefault: bracket !== undefined });
    if (name === "list") created.alias("ls");
    made.set(path, created);
    return created;
  };
  for (const command of commands) command.describe(at(command.path), io);
}

/** The arguments from the first on that is neither an option nor its value: there commander looks for a command. */
function commandWords(program: Command, args: readonly string[]): string[] {
  for (let at = 0; at < args.length; at += 1) {
    const arg = args[at] ?? "";
    if (!arg.startsWith("-")) return args.slice(at);
    const option = program.options.find(({ long, short }) => arg === long || arg === short);
    if (option?.required) at += 1;
    // `--format=json`, or one that only a command has: commander knows.
    else if (option === undefined) return [];
  }
  return [];
}

/** Run one command line (without program names); the exit code. Everything is printed. */
export async function runCli(args: readonly string[], io: CliIo): Promise<ExitCode> {
  if (args[0] === "__complete") return complete(args.slice(args[1] === "--" ? 2 : 1), io);
  const program = await buildProgram(io, args);
  if (args.length === 0) {
    program.outputHelp();
    return 0;
  }
  try {
    await program.parseAsync(withPlainSwitches(typedCommand(program, args), args), { from: "user" });
    return 0;
  } catch (error) {
    if (error instanceof CommanderError && error.code === "commander.version") {
      io.stdout.write(await installedVersions(await daemonBuild(program, args, io)));
      return 0;
    }
    if (error instanceof CommanderError && error.exitCode === 0) return 0;
    const typed = typedCommand(program, args);
    return reportFailure(coded(error, typed), io, {
      debug: args.includes("--debug") || args.includes("-d"),
      command: pathOf(typed),
    });
  }
}

/** The build of the running daemon. Null if the daemon does not report its build, and undefined if it does not answer. */
async function daemonBuild(
  program: Command,
  args: readonly string[],
  io: CliIo,
): Promise<string | null | undefined> {
  try {
    // Commander has stopped at --version, but --state-dir may follow it.
    program.parseOptions(args.filter((arg) => arg !== "--version"));
    return (await new Session(io, program).client.within(versionDeadlineMs).server()).build ?? null;
  } catch {
    return undefined;
  }
}

/** For shells: the words that may follow, a line each. What goes wrong has none. */
async function complete(words: readonly string[], io: CliIo): Promise<ExitCode> {
  const program = await buildProgram(io);
  const session = new Session(io, program);
  const found = await candidates(program, words, () => session.client);
  session.tell(found, (clean) => clean.map(line).join(""), io.stdout);
  return 0;
}

/** The command or group that the arguments name, as far as they do. */
function typedCommand(program: Command, args: readonly string[]): Command {
  let typed = program;
  for (const arg of args) {
    typed = typed.commands.find((one) => one.name() === arg || one.aliases().includes(arg)) ?? typed;
  }
  return typed;
}

/** What commander refuses is a usage error. */
function coded(error: unknown, typed: Command): unknown {
  if (!(error instanceof CommanderError)) return withOptionNames(error, typed);
  if (error.code === "commander.help") {
    const names = typed.commands.map((command) => command.name()).join(", ");
    return new MicrocephError("USAGE", `\`${pathOf(typed)}\` takes one of: ${names}`);
  }
  return new MicrocephError("USAGE", error.message.replace(/^error: /, "").replaceAll("\n", " "));
}
