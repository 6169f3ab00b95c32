import { appendFileSync, existsSync, mkdirSync, readFileSync, renameSync } from "node:fs";
import { homedir } from "node:os";
import { join, resolve } from "node:path";
import { parseResults, type Result } from "./results.ts";

export function storeDirectory(environment: NodeJS.ProcessEnv = process.env): string {
  const state = environment.XDG_STATE_HOME ?? join(homedir(), ".local/state");
  return resolve(environment.MICROCEPH_VERIFY_DIR ?? join(state, "microceph-verify"));
}

/** The results of all checkouts on this machine. Results are only appended, so a crash cannot damage earlier ones. */
export class ResultStore {
  readonly directory: string;
  readonly #file: string;

  constructor(directory: string) {
    this.directory = directory;
    this.#file = join(directory, "results.jsonl");
    mkdirSync(join(directory, "logs"), { recursive: true });
  }

  read(): Result[] {
    return existsSync(this.#file) ? parseResults(readFileSync(this.#file, "utf8")) : [];
  }

  add(results: readonly Result[]): void {
    // The line break comes first, because a crash may have cut off the previous line.
    appendFileSync(this.#file, results.map((one) => `\n${JSON.stringify(one)}`).join(""), { flush: true });
  }

  /** Moves a run's output into the store, and returns its new path. */
  keepLog(output: string, { name, endedAt }: Result): string {
    const time = endedAt.slice(0, 19).replaceAll(":", "");
    const path = join(this.directory, "logs", `${name.replaceAll("/", "-")}.${time}.log`);
    renameSync(output, path);
    return path;
  }
}
