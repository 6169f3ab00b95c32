import { Argument, type Command, Option } from "commander";
import type { CliIo } from "./io.ts";
import { formats, Session } from "./session.ts";

/** The words that a value may be, or what reads it. `before`: what the option held so far. */
type Reader<T> = readonly T[] | ((text: string, before: never) => T);

type Camel<Text> = Text extends `${infer Word}-${infer Rest}`
  ? `${Word}${Capitalize<Camel<Rest>>}`
  : Text & string;
/** `pgNum` of `--pg-num <n>`, as commander calls it. */
type NameOf<Flags> = Flags extends `${string}--${infer Long}`
  ? Camel<Long extends `${infer Name} ${string}` ? Name : Long>
  : never;
type ValueOf<Usage, T> = Usage extends `${string}...${string}`
  ? T[]
  : Usage extends `[${string}]`
    ? T | undefined
    : T;
type OptionOf<Flags, T> = Record<
  NameOf<Flags>,
  Flags extends `${string}${">" | "]"}` ? ValueOf<Flags, T> : true
>;
type Action<Args extends unknown[], Options> = (session: Session, ...given: [...Args, Options]) => unknown;

/** A command, or a group of commands. */
export interface CliCommand {
  /** `cluster upgrade plan` */
  readonly path: string;
  /** Tell commander of it. */
  describe(to: Command, io: CliIo): void;
}

/** Commander's builder, but it only takes notes until it is needed, and the flags give the action its types. */
export class CommandBuilder<Args extends unknown[] = [], Options = object> implements CliCommand {
  readonly path: string;
  readonly #notes: CliCommand["describe"][] = [];

  constructor(path: string) {
    this.path = path;
  }

  describe(to: Command, io: CliIo): void {
    for (const note of this.#notes) note(to, io);
  }

  /** For whatever else commander can do. */
  with(note: CliCommand["describe"]): this {
    this.#notes.push(note);
    return this;
  }

  /** Accepts a flag that Canonical's MicroCeph has for this command. Help does not list it, and it sets the given options. */
  microcephFlag<Flag extends string>(flag: Flag, sets: Partial<Options> = {}) {
    this.with((to) => to.addOption(new Option(flag).implies(sets).hideHelp()));
    return this as CliCommand as CommandBuilder<Args, Options & Partial<OptionOf<Flag, never>>>;
  }

  argument<Usage extends string, const T = string>(usage: Usage, help?: string, read?: Reader<T>) {
    this.with((to) => to.addArgument(reading(new Argument(usage, help), read)));
    return this as CliCommand as CommandBuilder<[...Args, ValueOf<Usage, T>], Options>;
  }

  option<Flags extends string, const T = string>(flags: Flags, help: string, read?: Reader<T>) {
    this.with((to) => to.addOption(reading(new Option(flags, help), read)));
    return this as CliCommand as CommandBuilder<Args, Options & Partial<OptionOf<Flags, T>>>;
  }

  /** An option that has a default. */
  preset<Flags extends string, const T>(flags: Flags, help: string, read: Reader<T>, value: NoInfer<T>) {
    this.with((to) => to.addOption(reading(new Option(flags, help), read).default(value)));
    return this as CliCommand as CommandBuilder<Args, Options & OptionOf<Flags, T>>;
  }

  requiredOption<Flags extends string, T = string>(flags: Flags, help: string, read?: Reader<T>) {
    this.with((to) => to.addOption(reading(new Option(flags, help), read).makeOptionMandatory()));
    return this as CliCommand as CommandBuilder<Args, Options & OptionOf<Flags, T>>;
  }

  /** The last option does not go with that one. */
  conflicts(name: string): this {
    return this.with((to) => to.options.at(-1)?.conflicts(name));
  }

  run(action: Action<Args, Options>, { lists = false } = {}): CliCommand {
    return this.with((to, io) =>
      to.action(async () => {
        const session = new Session(io, to, { lists });
        await action(session, ...(to.processedArgs as Args), to.opts() as Options);
        session.conclude();
      }),
    );
  }

  /** As `run`, for a command that prints one list: `--format` may be csv or compact, too. */
  list(action: Action<Args, Options>): CliCommand {
    return this.run(action, { lists: true });
  }
}

/** A command by its path; without an action, a group. A last word in brackets may be left out: `promote [rbd]`. */
export function command(path: string, description: string): CommandBuilder {
  return new CommandBuilder(path).with((to) => to.description(description));
}

function reading<Taker extends Argument | Option>(taker: Taker, read?: Reader<unknown>): Taker {
  if (typeof read === "function") taker.argParser((text, before) => read(text, before as never));
  else if (read !== undefined) taker.choices(read.map(String));
  return taker;
}

/** MicroCeph's `-f` of some lists. */
export function shortFormat(to: Command): void {
  to.addOption(new Option("-f <format>", "short for --format").choices(formats));
}

/** `microceph cluster upgrade` */
export function pathOf(command: Command): string {
  return command.parent === null ? command.name() : `${pathOf(command.parent)} ${command.name()}`;
}
