// Selects the lines about a failed job from the logs that the members provide for the problem report.

import { z } from "zod";
import type { Job, JobLog } from "#api/contract/jobs.ts";
import { logDetailsOf } from "#health/log-quote.ts";
import { askMembers } from "#node/member/ask-members.ts";
import { type NamedMember, namedMembers } from "#node/member/cluster-report.ts";
import { readFrom } from "#node/member-job.ts";
import type { NodeContext } from "#node/node-context.ts";
import { recentLog } from "#node/recent-log.ts";
import { withoutSecrets } from "#process/redact.ts";

const timeoutMs = 7_000;
/** The cause of a failure is rarely older, and an import can run for days. */
const beforeEndMs = 600_000;
const clockSkewMs = 1_000;
const linesPerLog = 15;
const longestLine = 1_000;
/** The levels of pino. */
const levels = { info: 30, warn: 40 };

const nodeLogs = z.array(z.object({ name: z.string(), text: z.string() }));
type NodeLogs = z.output<typeof nodeLogs>;
type EndedJob = Pick<Job, "id" | "createdAt" | "updatedAt" | "error">;

/** A job hands much of its work to other members, so all of them are asked. */
export async function jobLog(daemon: NodeContext, job: EndedJob, signal: AbortSignal): Promise<JobLog> {
  const { cluster, settings } = daemon;
  if (cluster === null) {
    const logs = [{ name: "microcephd", text: withoutSecrets(recentLog()) }];
    return { logs: excerpts(job, settings.name, logs, true), missing: [] };
  }
  const ask = async ({ id }: NamedMember): Promise<NodeLogs> =>
    nodeLogs.parse(await readFrom(cluster, id, "nodeLogs", { deadlineMs: timeoutMs, signal }));
  const ownFirst = namedMembers(cluster).toSorted(
    (a, b) => Number(b.id === cluster.self) - Number(a.id === cluster.self),
  );
  const { answered, silent } = await askMembers(ownFirst, ask, signal);
  return {
    logs: answered.flatMap(({ member, answer }) =>
      excerpts(job, member.name, answer, member.id === cluster.self),
    ),
    missing: silent.map(({ member }) => member.name),
  };
}

/** What microcephd logged while the job ran, and the end of each daemon's log that the job's error points to. */
export function excerpts(job: EndedJob, node: string, logs: NodeLogs, ranJob: boolean): JobLog["logs"] {
  const end = Date.parse(job.updatedAt) + clockSkewMs;
  const start = Math.max(Date.parse(job.createdAt), end - beforeEndMs);
  const { unit } = logDetailsOf(job.error?.data);
  const hasUnit = logs.some(({ name }) => name === `output of ${unit}`);
  // Samba writes its crashes to a file of its own.
  const named = hasUnit ? [`output of ${unit}`, `${unit?.split(".")[0]}.log`] : [];
  const isRelevant = ({ time, level }: DaemonLine): boolean =>
    time >= start && time <= end && level >= (ranJob ? levels.info : levels.warn);
  const linesOf = ({ name, text }: NodeLogs[number]): JobLog["logs"][number]["lines"] => {
    const all = text.split("\n").filter((line) => line.trim() !== "");
    if (name !== "microcephd")
      return named.includes(name) ? all.map((line) => ({ at: null, text: line })) : [];
    const relevant = all.flatMap(parseLine).filter(isRelevant);
    // Routine messages give way to warnings.
    const kept = new Set(relevant.toSorted((a, b) => a.level - b.level).slice(-linesPerLog));
    return relevant
      .filter((line) => kept.has(line))
      .map((line) => ({ at: new Date(line.time).toISOString(), text: line.text }));
  };
  return logs.flatMap((log) => {
    const lines = linesOf(log)
      .slice(-linesPerLog)
      .map(({ at, text }) => ({ at, text: text.slice(0, longestLine) }));
    return lines.length === 0 ? [] : { node, name: log.name, lines };
  });
}

interface DaemonLine {
  readonly level: number;
  readonly time: number;
  readonly text: string;
}

/** Hiding a secret can leave invalid JSON. The fields of such a line are shown as they are. */
function parseLine(line: string): DaemonLine[] {
  const [, level, time, rest = ""] = /^\{"level":(\d+),"time":(\d{1,15}),(.*)$/.exec(line) ?? [];
  if (level === undefined) return [];
  const stamp = { level: Number(level), time: Number(time) };
  try {
    const { msg, node: _, ...fields }: Record<string, unknown> = JSON.parse(`{${rest}`);
    const details = Object.entries(fields).map(([key, value]) => `${key}=${JSON.stringify(value)}`);
    return [{ ...stamp, text: [msg, ...details].join(" ") }];
  } catch {
    return [{ ...stamp, text: rest }];
  }
}
