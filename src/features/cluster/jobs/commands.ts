import type { ApiClient } from "#api/client.ts";
import type { Job, JobLog } from "#api/contract/jobs.ts";
import { outcomeNames } from "#api/contract/outcome.ts";
import { type CliCommand, command, shortFormat } from "#cli/command.ts";
import type { Table } from "#cli/render/table.ts";
import { line, moment } from "#cli/render/words.ts";
import type { Session } from "#cli/session.ts";
import { isMicrocephError, MicrocephError, messageOf } from "#errors/microceph-error.ts";
import { outcomeOfJob } from "#features/outcomes.ts";
import { logDetailsOf } from "#health/log-quote.ts";
import { logNotes, logTitle } from "./job-text.ts";

export const commands: CliCommand[] = [
  command("jobs", "Show and cancel long-running operations"),

  command("jobs list", "List the jobs of this node, oldest first")
    .option("--target <node>", 'list the jobs of this member instead, or "all" for every member')
    .with(shortFormat)
    .list(async (session, { target }) => {
      if (target !== "all") return session.print(session.client.jobs(), jobTable);
      await session.print(allJobs(session), (jobs) => {
        const { header, rows, ...rest } = jobTable(jobs);
        return {
          ...rest,
          header: ["NODE", ...header],
          rows: jobs.map(({ node }, at) => [node, ...(rows[at] ?? [])]),
        };
      });
    }),

  command("jobs show", "Show a job: its progress if it is running, and lines of the log if it has failed")
    .argument("<id>", "job ID, or a unique prefix")
    .option("--target <node>", "member that runs the job (default: search all members)")
    .run(async (session, prefix, { target }) => {
      const { client, id } = await locate(session, prefix, target);
      const found = await client.job({ id });
      await session.print(found.state === "running" ? await session.finish(found, client) : found, jobText);
      if (session.format !== "table" || (found.error === null && outcomeOfJob(found)?.kind !== "failed"))
        return;
      await session
        .print(client.jobLog({ id }), logText)
        .catch((error: unknown) =>
          session.tell(messageOf(error), (why) => line(`The log could not be read: ${why}`)),
        );
    }),

  command(
    "jobs cancel",
    "Cancel a removal, move, backup, restore, upgrade or rolling restart at the next safe step, or dismiss the incident of a failed job",
  )
    .argument("<id>", "job ID, or a unique prefix")
    .option("--target <node>", "member that runs the job (default: this node)")
    .run(async (session, id) => {
      const job = await session.client.cancelJob({ id: await fullId(session, id) });
      if (job.state === "failure") return session.printDetails(job, jobText);
      await session.finish(job).catch((error: unknown) => {
        if (session.io.signal.aborted || !isMicrocephError(error, "CANCELLED")) throw error;
      });
      await session.printDetails(session.client.job({ id: job.id }), jobText);
    }),
];

/** Completes a unique prefix. Throws USAGE. */
async function fullId({ client }: Session, id: string): Promise<string> {
  // An unset variable of a script must not cancel the only job.
  if (id === "") throw new MicrocephError("USAGE", "the job ID is empty: see `microceph jobs list`");
  const [job, another] = (await client.jobs()).filter((one) => one.id.startsWith(id));
  return another === undefined && job !== undefined ? job.id : id;
}

/** The jobs of all members, oldest first. Warns about each member that does not answer. */
async function allJobs({
  client,
  tell,
}: Session): Promise<(Job & { readonly node: string; readonly peer: string })[]> {
  const { self, members } = await client.withoutTarget().mesh();
  const lists = (members.length > 0 ? members : [self]).map(async ({ id, name }) => {
    const asked = id === self.id ? client.withoutTarget() : client.withTarget(id);
    const jobs = await asked.jobs().catch((error: unknown) => {
      tell(`The jobs of ${name} are unknown: ${messageOf(error)}`, line);
      return [];
    });
    return jobs.map((job) => ({ ...job, node: name, peer: id }));
  });
  return (await Promise.all(lists)).flat().sort((a, b) => a.createdAt.localeCompare(b.createdAt));
}

/** Searches the other members for a job that this node does not have, unless the user has named a member. */
async function locate(
  session: Session,
  prefix: string,
  target: string | undefined,
): Promise<{ readonly client: ApiClient; readonly id: string }> {
  const { client } = session;
  const matches = ({ id }: Job): boolean => id.startsWith(prefix);
  if (target !== undefined || (await client.jobs()).some(matches) || prefix === "")
    return { client, id: await fullId(session, prefix) };
  const [job, another] = (await allJobs(session)).filter(matches);
  if (job === undefined || another !== undefined) return { client, id: prefix };
  return { client: client.withTarget(job.peer), id: job.id };
}

function jobTable(jobs: readonly Job[]): Table {
  return {
    header: ["ID", "KIND", "STATE", "STARTED", "STEP"],
    rows: jobs.map((job) => [
      ...[
        job.id.slice(0, 8),
        job.kind,
        job.state === "running" ? `${Math.round(job.progress)}%` : stateText(job),
      ],
      ...[moment(job.createdAt), job.error?.message ?? shortfallText(job) ?? job.step],
    ]),
    spare: ["STARTED"],
  };
}

/** The API, like MicroCeph's, calls a job a success if it has run to its end, and a failure if it was cancelled. */
function stateText(job: Job): string {
  const kind = outcomeOfJob(job)?.kind;
  return kind === "failed" ? "failure" : kind === "cancelled" ? kind : job.state;
}

/** What a job that has succeeded has not achieved. */
function shortfallText(job: Job): string | undefined {
  const outcome = job.state === "success" ? outcomeOfJob(job) : undefined;
  if (outcome === undefined || outcome.kind === "changed") return undefined;
  return `${outcome.kind === "failed" ? "refused" : outcomeNames[outcome.kind].toLowerCase()}: ${outcome.text}`;
}

function jobText(job: Job): string {
  const { id, kind, createdAt, updatedAt, step, result, error } = job;
  const shortfall = shortfallText(job);
  const rows = [
    ["Job", id],
    ["Kind", kind],
    ["State", stateText(job)],
    ["Started", createdAt],
    ["Last step", `${step} (${updatedAt})`],
    ...(error === null ? [] : [["Error", `${error.message} [${error.code}]`]]),
    ...(logDetailsOf(error?.data).logLines ?? []).map((text) => ["Log", text]),
    ...(error?.hint === undefined ? [] : [["Advice", error.hint]]),
    ...(shortfall === undefined ? [] : [["Outcome", shortfall]]),
    ...(result === null ? [] : [["Result", JSON.stringify(result)]]),
  ];
  return rows.map(([name = "", value]) => line(`${name.padEnd(10)} ${value}`)).join("");
}

function logText(log: JobLog): string {
  const sections = log.logs.flatMap((one) => [
    "",
    `${logTitle(one)}:`,
    ...one.lines.map(({ at, text }) => (at === null ? `  ${text}` : `  ${moment(at)}Z ${text}`)),
  ]);
  return [...sections, ...logNotes(log).flatMap((note) => ["", note])].map((text) => line(text)).join("");
}
