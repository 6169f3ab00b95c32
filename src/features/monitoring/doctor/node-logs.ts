import { readdir, stat } from "node:fs/promises";
import { join } from "node:path";
import { cephPaths } from "#ceph/config/ceph-paths.ts";
import { recentLog } from "#node/recent-log.ts";
import { endOf } from "#process/end-of-file.ts";
import { withoutSecrets } from "#process/redact.ts";
import { runProgram } from "#process/run-program.ts";
import type { NodeLogs } from "./contract.ts";

const daemonLogBytes = 128 * 1024;
/** All other logs of a member share this size, so that the reply fits into one message between members. */
const otherLogBytes = 256 * 1024;
const timeoutMs = 5_000;
/** Ceph's audit log has every command's arguments, and people type their password as the name when they sign in. */
const privateLogs = /audit|sign-ins/;
/** The S3 gateway logs each request with its object's name and its signature. */
const s3Request = /^[^\n]* beast: [^\n]*\n/gm;

/** The last whole lines. A line that was cut could show a secret without the text that marks it as one. */
function lastLines(text: string, length: number): string {
  return text.length < length ? text : text.slice(-length).replace(/^.*\n?/, "");
}

/** Only the journal has the lines from before a crash. */
async function daemonLog(signal: AbortSignal): Promise<string> {
  const journalctl = ["journalctl", "--quiet", "--unit=microcephd", "--lines=1000", "--output=cat"];
  const journal = await runProgram("setpriv", ["--pdeathsig", "KILL", ...journalctl], {
    deadlineMs: timeoutMs,
    signal,
  }).catch(() => null);
  return lastLines(journal?.stdout || recentLog(), daemonLogBytes);
}

/** The ends of this node's logs, without secrets. */
export async function nodeLogs(stateDir: string, signal: AbortSignal): Promise<NodeLogs> {
  const { logs, supervisors } = cephPaths(stateDir);
  const namesIn = async (directory: string): Promise<string[]> =>
    (await readdir(directory).catch(() => [])).sort();
  const candidates = [
    ...(await namesIn(logs))
      .filter((name) => name.endsWith(".log") && !privateLogs.test(name))
      .map((name) => ({ name, path: join(logs, name) })),
    ...(await namesIn(supervisors)).map((unit) => ({
      name: `output of ${unit}`,
      path: join(supervisors, unit, "log"),
    })),
  ];
  const sizes = await Promise.all(
    candidates.map(({ path }) =>
      stat(path).then(
        ({ size }) => size,
        () => 0,
      ),
    ),
  );
  const files = candidates.filter((_, index) => sizes[index]);
  const found = [{ name: "microcephd", text: await daemonLog(signal) }];
  for (const { name, path } of files) {
    const text = await endOf(path, Math.floor(otherLogBytes / files.length)).catch(() => "");
    found.push({ name, text: text.replace(s3Request, "") });
  }
  return found.map(({ name, text }) => ({ name, text: withoutSecrets(text) }));
}
