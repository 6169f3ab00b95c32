import { resolve } from "node:path";
import type { Command } from "commander";
import { ApiClient } from "#api/client.ts";
import type { Job, SucceededJob } from "#api/contract/jobs.ts";
import { isErrorCode } from "#errors/codes.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { Changes } from "./changes.ts";
import { confirmMembers } from "./confirm-members.ts";
import type { CliIo, Output } from "./io.ts";
import { type FollowOptions, followJob } from "./job-progress.ts";
import { type Paint, paintFor } from "./render/paint.ts";
import { printableData, printableJson } from "./render/sanitize.ts";
import { borderedTable, compactTable, csvTable, fitted, type Table } from "./render/table.ts";
import { yamlText } from "./render/yaml.ts";

/** The last two are for single lists only, as in LXD. */
export const formats = ["table", "json", "yaml", "csv", "compact"] as const;
export type Format = (typeof formats)[number];

/** Longest path that `connect` takes (unix(7)). */
const longestSocketPath = 107;
/** Milliseconds between two looks at what is watched. */
const watchMs = 2_000;
const defaultStateDir = "/var/lib/microceph";

/** Options that every command has. */
interface GlobalOptions {
  readonly stateDir?: string;
  readonly format?: Format;
  readonly f?: Format;
  readonly verbose?: boolean;
  readonly debug?: boolean;
  readonly target?: string;
}

/** One run of one command: the daemon to ask and the way to print. */
export class Session {
  readonly io: CliIo;
  readonly client: ApiClient;
  readonly format: Format;
  /** Colours of standard output. */
  readonly paint: Paint;
  readonly changes = new Changes();

  /** `lists`: the command prints one list, in any format. Throws USAGE, PATH_TOO_LONG. */
  constructor(io: CliIo, command: Command, { lists = false } = {}) {
    const options: GlobalOptions = command.optsWithGlobals();
    this.io = io;
    this.format = options.f ?? options.format ?? "table";
    if ((this.format === "csv" || this.format === "compact") && !lists) {
      throw new MicrocephError(
        "USAGE",
        `--format ${this.format} works only for lists: use table, json or yaml`,
      );
    }
    this.paint = paintFor(io.stdout.isTTY, io.env);
    const socketPath = resolve(stateDirOf(options, io), "control.socket");
    if (Buffer.byteLength(socketPath) > longestSocketPath) {
      throw new MicrocephError("PATH_TOO_LONG", `the path is too long for a socket: ${socketPath}`);
    }
    const traced = options.verbose === true || options.debug === true;
    this.client = new ApiClient({
      socketPath,
      beforeData: () => confirmMembers(this),
      onReply: (route, input, reply) => this.changes.replied(route, input, reply),
      ...(options.target === undefined ? {} : { target: options.target }),
      ...(traced ? { trace: (line: string) => this.tell(line, (clean) => `${clean}\n`) } : {}),
    });
  }

  /**
   * Print data as the format asks; text and tables are made of data without control characters. `shown`: what JSON and
   * YAML carry of it, where that is not all. After a change that was not a plain success, the sentence of that outcome
   * replaces the text.
   */
  readonly print = async <T>(
    answer: T | Promise<T>,
    render: (clean: T) => string | Table,
    shown?: (data: T) => unknown,
  ): Promise<void> => {
    const data = await answer;
    const { shortfall } = this.changes;
    const instead = (): string => (shortfall?.code === undefined ? `${this.headline("")}\n` : "");
    return this.printDetails(data, shortfall === undefined ? render : instead, shown);
  };

  /** Returns `success`, or the sentence of the change's outcome if there was nothing to do or it was partly done. */
  readonly headline = (success: string): string =>
    this.changes.shortfall?.code === undefined
      ? printableData(this.changes.take()?.text ?? success)
      : success;

  /** Like `print`, for a text that is true after every outcome. Any claim of success in it must use `headline`. */
  readonly printDetails = async <T>(
    answer: T | Promise<T>,
    render: (clean: T) => string | Table,
    shown: (data: T) => unknown = (same) => same,
  ): Promise<void> => {
    const data = await answer;
    if (this.format === "json") return this.io.stdout.write(`${printableJson(shown(data), 2)}\n`);
    if (this.format === "yaml") return this.io.stdout.write(await yamlText(shown(data)));
    const rendered = render(printableData(data));
    if (typeof rendered === "string") return this.io.stdout.write(rendered);
    if (this.format === "csv") return this.io.stdout.write(csvTable(rendered.rows));
    const { isTTY, columns } = this.io.stdout;
    const { header, rows } = isTTY && columns !== undefined ? fitted(rendered, columns) : rendered;
    const table = this.format === "compact" ? compactTable : borderedTable;
    this.io.stdout.write(table(header, rows));
  };

  /** Follow a job to its end, and print its result. */
  readonly printResult = async <T>(
    job: Job<T> | Promise<Job<T>>,
    render: (clean: NoInfer<T>) => string | Table,
  ): Promise<void> => this.print((await this.finish(await job)).result, render);

  /**
   * Ends every command. Throws the error of a change that has failed, even in part. Reports any other shortfall on
   * standard error, unless it has been printed.
   */
  conclude(): void {
    const { kind, code, hint, text = "" } = this.changes.take() ?? {};
    const message = text.replace(/\.$/, "");
    if (isErrorCode(code)) throw new MicrocephError(code, message, { hint });
    // A later version can report a code that this version does not know.
    if (code !== undefined) throw new MicrocephError("PROGRAM_FAILED", `${message} [${code}]`);
    if (kind === "partial" || (kind && this.format === "table")) this.tell(text, (clean) => `${clean}\n`);
  }

  /** Show it once, or, `watched`, again every two seconds until Ctrl-C; what fails later is said, and tried again. */
  readonly show = async (watched: boolean | undefined, once: () => Promise<void>): Promise<void> => {
    await once();
    if (!watched) return;
    // Whoever asks for the signal takes Ctrl-C upon himself.
    const { stdout, signal } = this.io;
    while (!signal.aborted) {
      await this.io.pause(watchMs);
      if (signal.aborted) return;
      if (stdout.isTTY) stdout.write("\u001b[H\u001b[2J");
      await once().catch((error: unknown) => this.tell(messageOf(error), (clean) => `${clean}\n`));
    }
  };

  /** Print data as one line of JSON, whatever the format. */
  readonly printLine = (data: unknown, before = ""): void => {
    this.io.stdout.write(`${before}${printableJson(data)}\n`);
  };

  /** Tell people something, whatever the format, beside what is printed; made of data without control characters. */
  readonly tell = <T>(data: T, render: (clean: T) => string, to: Output = this.io.stderr): void => {
    to.write(render(printableData(data)));
  };

  /**
   * Follow a job to its end with its progress on standard error; `label` tells it from others that are followed
   * at the same time. Throws the job's error when it failed.
   */
  readonly finish = <T>(
    job: Job<T>,
    client: ApiClient = this.client,
    label?: string,
  ): Promise<SucceededJob<T>> => this.#follow(client, job, { label });

  async #follow<T>(client: ApiClient, job: Job<T>, options: FollowOptions): Promise<SucceededJob<T>> {
    const ended = await followJob(client, job, this.io, { ...options, silent: this.format !== "table" });
    this.changes.succeeded(ended);
    return ended;
  }

  /** The same, but no longer than so many seconds; the job goes on. Throws DEADLINE_EXCEEDED with what `goesOn` says. */
  async finishWithin<T>(job: Job<T>, seconds: number, goesOn: string): Promise<SucceededJob<T>> {
    const late = AbortSignal.timeout(seconds * 1000);
    const signal = AbortSignal.any([this.io.signal, late]);
    try {
      return await this.#follow(this.client, job, { signal });
    } catch (error) {
      if (!late.aborted || this.io.signal.aborted || !isMicrocephError(error, "CANCELLED")) throw error;
      throw new MicrocephError("DEADLINE_EXCEEDED", goesOn);
    }
  }
}

function stateDirOf(options: GlobalOptions, io: CliIo): string {
  const given = options.stateDir ?? io.env.MICROCEPH_STATE_DIR;
  return given === undefined || given === "" ? defaultStateDir : given;
}
