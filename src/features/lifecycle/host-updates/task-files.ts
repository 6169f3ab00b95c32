/**
 * The files in the directory `host-task`, which consist of lines of the form KEY=VALUE. The script of one version works
 * with the daemon of the next, so keys may be added but never changed.
 *
 * | file       | written by | contents                                                       |
 * | ---------- | ---------- | -------------------------------------------------------------- |
 * | `task`     | microcephd | the latest task                                                |
 * | `progress` | the script | the phase of that task. microcephd writes it for a reboot.     |
 * | `report`   | microcephd | whether the daemon works. The script removes it after reading. |
 * | `apt/`     | the script | `state`, which system-state.ts reads, and the script's notes   |
 * | `trial`    | the script | nothing; see `isPackageOnTrial`                                |
 */

import { mkdir } from "node:fs/promises";
import { dirname, join } from "node:path";
import { readFileIfPresent, syncDirectory, writeFileAtomic } from "#files/atomic-file.ts";
import { quoteLog, type WithLogLines } from "#health/log-quote.ts";
import { withoutSecrets } from "#process/redact.ts";
import { hostAction, type TaskState } from "./contract.ts";

export interface StoredTask {
  readonly id: string;
  readonly action: TaskState["action"];
  /** The build and the package file of an installation; otherwise empty. */
  readonly build: string;
  readonly file: string;
  /** True if the system's updates are not installed. */
  readonly downloadOnly: boolean;
  /** The boot in which the task was recorded. */
  readonly bootId: string;
  /** True if another member was online then. A new daemon must then reach a member too. */
  readonly hadPeers: boolean;
  /** The IDs of the tasks before this one, the latest first. */
  readonly earlier: readonly string[];
}

export interface Progress {
  /** Empty until the task has begun. */
  readonly phase: string;
  readonly error: string;
}

type Fields = Readonly<Record<string, string | readonly string[]>>;

async function write(directory: string, name: string, fields: Fields): Promise<void> {
  const lines = Object.entries(fields).flatMap(([key, values]) =>
    [values].flat().flatMap((value) => value.split("\n").map((line) => `${key}=${line}\n`)),
  );
  await writeFileAtomic(join(directory, name), lines.join(""));
}

/** Returns a function that lists the values of a key. */
export async function readFields(directory: string, name: string): Promise<(key: string) => string[]> {
  const lines = ((await readFileIfPresent(join(directory, name))) ?? "").split("\n");
  return (key) =>
    lines.filter((line) => line.startsWith(`${key}=`)).map((line) => line.slice(key.length + 1));
}

export async function readTask(directory: string): Promise<StoredTask | null> {
  const values = await readFields(directory, "task");
  const value = (key: string): string => values(key).join("\n");
  const action = hostAction.safeParse(value("action")).data;
  if (action === undefined) return null;
  return {
    id: value("id"),
    action,
    build: value("build"),
    file: value("file"),
    downloadOnly: value("downloadOnly") === "true",
    bootId: value("bootId"),
    hadPeers: value("hadPeers") === "true",
    earlier: values("earlier"),
  };
}

export async function writeTask(directory: string, task: StoredTask): Promise<void> {
  await mkdir(directory, { recursive: true, mode: 0o700 });
  await syncDirectory(dirname(directory));
  await write(directory, "task", {
    ...task,
    downloadOnly: String(task.downloadOnly),
    hadPeers: String(task.hadPeers),
  });
}

export async function readProgress(directory: string, id: string): Promise<Progress & WithLogLines> {
  const values = await readFields(directory, "progress");
  if (values("id").join("\n") !== id) return { phase: "", error: "" };
  const error = [...values("trouble"), ...values("error")].filter((line) => line !== "").join("\n");
  // A secret can span several lines.
  const logLines = withoutSecrets(values("log").join("\n")).split("\n").filter(Boolean).map(quoteLog);
  return { phase: values("phase").join(), error, ...(logLines.length > 0 && { logLines }) };
}

export function writeProgress(directory: string, id: string, progress: Progress): Promise<void> {
  return write(directory, "progress", { id, ...progress });
}

/** `problem` is empty if the daemon works. */
export function writeReport(directory: string, build: string, problem: string): Promise<void> {
  return write(directory, "report", { pid: String(process.pid), build, problem });
}
