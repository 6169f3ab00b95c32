import { type Command, Option } from "commander";
import type { Job } from "../../api/contract/jobs.ts";
import type { CliIo } from "../../cli/io.ts";
import type { Table } from "../../cli/render/table.ts";
import { line, moment } from "../../cli/render/words.ts";
import { type Format, formats, Session } from "../../cli/session.ts";
import { isMicrocephError, MicrocephError } from "../../errors/microceph-error.ts";
import { refusalOf } from "./refusal.ts";

/** `microceph jobs …` */
export function addJobCommands(program: Command, io: CliIo): void {
  const jobs = program.command("jobs").description("Long operations of this node");

  jobs
    .command("list")
    .description("List the jobs of this node, oldest first")
    .option("--target <node>", "those of another member")
    .addOption(new Option("-f <format>", "short for --format").choices(formats))
    .action(async (options: { readonly f?: Format }, command: Command) => {
      const session = new Session(io, command, { format: options.f, lists: true });
      await session.print(await session.client.jobs(), jobTable);
    });

  jobs
    .command("show")
    .description("Show one job, and follow it while it runs")
    .argument("<id>", "its beginning is enough")
    .option("--target <node>", "of another member")
    .action(async (id: string, _options: object, command: Command) => {
      const session = new Session(io, command);
      const found = await jobNamed(session, id);
      await session.print(found.state === "running" ? await session.finish(found) : found, jobText);
    });

  jobs
    .command("cancel")
    .description(
      "Stop a removal, a move, an upgrade or restarts in turn at the next safe step, and show how the job ended",
    )
    .argument("<id>", "its beginning is enough")
    .option("--target <node>", "of another member")
    .action(async (id: string, _options: object, command: Command) => {
      const session = new Session(io, command);
      const job = await session.client.cancelJob({ id: (await jobNamed(session, id)).id });
      await session.finish(job).catch((error: unknown) => {
        if (io.signal.aborted || !isMicrocephError(error, "CANCELLED")) throw error;
      });
      await session.print(await session.client.job({ id: job.id }), jobText);
    });
}

/** Throws NOT_FOUND, USAGE. */
async function jobNamed({ client }: Session, id: string): Promise<Job> {
  // An unset variable of a script must not cancel the only job.
  if (id === "")
    throw new MicrocephError("USAGE", "an empty id is too short to name a job: microceph jobs list");
  const [job, another] = (await client.jobs()).filter((one) => one.id.startsWith(id));
  return another === undefined && job !== undefined ? job : client.job({ id });
}

function jobTable(jobs: readonly Job[]): Table {
  return {
    header: ["ID", "KIND", "STATE", "STARTED", "STEP"],
    rows: jobs.map(({ id, kind, state, createdAt, step, progress, error, result }) => [
      ...[id.slice(0, 8), kind, state === "running" ? `${Math.round(progress)}%` : state],
      ...[moment(createdAt), error?.message ?? refusalOf({ kind, result }) ?? step],
    ]),
    spare: ["STARTED"],
  };
}

function jobText({ id, kind, state, createdAt, updatedAt, step, result, error }: Job): string {
  const rows = [
    ["Job", id],
    ["Kind", kind],
    ["State", state],
    ["Started", createdAt],
    ["Last step", `${step} (${updatedAt})`],
    ...(error === null ? [] : [["Error", `${error.message} [${error.code}]`]]),
    ...(result === null ? [] : [["Result", JSON.stringify(result)]]),
  ];
  return rows.map(([name = "", value]) => line(`${name.padEnd(10)} ${value}`)).join("");
}
