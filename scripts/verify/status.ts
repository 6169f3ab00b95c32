import { hasFailed, hasPassed, type Result, type Standing } from "./results.ts";

/** Formats seconds as `m:ss`. */
function clock(seconds: number): string {
  return `${Math.floor(seconds / 60)}:${String(seconds % 60).padStart(2, "0")}`;
}

function age(milliseconds: number): string {
  const minutes = Math.max(0, Math.floor(milliseconds / 60_000));
  if (minutes < 120) return `${minutes} min ago`;
  return minutes < 48 * 60 ? `${Math.floor(minutes / 60)} h ago` : `${Math.floor(minutes / 1440)} days ago`;
}

/** Describes one result in a line, and names its log in a second line. */
export function resultText(result: Result, now: number): string {
  const { outcome, name, seconds, cpuSeconds, commit, endedAt, seed, log } = result;
  const times = `${clock(seconds).padStart(6)}  cpu ${(cpuSeconds === null ? "?" : clock(cpuSeconds)).padStart(6)}`;
  const line = `  ${outcome.padEnd(7)} ${name.padEnd(26)} ${times}  ${commit.padEnd(8)}  ${age(now - Date.parse(endedAt))}${seed === undefined ? "" : `  seed ${seed}`}`;
  return log === undefined ? line : `${line}\n          ${log}`;
}

export function statusText(standings: readonly Standing[], now: number): string {
  const section = (title: string, belongs: (one: Standing) => boolean): string[] => {
    const results = standings.filter(belongs).flatMap(({ result }) => result ?? []);
    const total = clock(results.reduce((sum, { seconds }) => sum + seconds, 0));
    if (results.length === 0) return [];
    return [`${title} (${results.length}, ${total} in all):`, ...results.map((one) => resultText(one, now))];
  };
  const never = standings.filter(({ result }) => result === undefined).map(({ file }) => file.name);
  return [
    ...section("Passed on the current code", hasPassed),
    ...section("Last run on other code", ({ isCurrent }) => !isCurrent),
    ...(never.length === 0 ? [] : [`Never run (${never.length}):`, `  ${never.join(" ")}`]),
    ...section("Not passed on the current code", (one) => one.isCurrent && !hasPassed(one)),
    summaryText(standings),
  ].join("\n");
}

export function summaryText(standings: readonly Standing[]): string {
  const passed = standings.filter(hasPassed).length;
  const failed = standings.filter(hasFailed).length;
  const open = standings.flatMap(({ openFailure }) => openFailure?.name ?? []);
  const blocking = open.length === 0 ? "" : `Failures that block a release: ${open.join(", ")}\n`;
  return `${blocking}On the current code: ${passed} passed, ${failed} failed, ${standings.length - passed - failed} not verified`;
}
