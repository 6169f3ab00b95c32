import { randomBytes } from "node:crypto";
import { setTimeout as delay } from "node:timers/promises";
import { LabError } from "../lab/lab-error.ts";
import type { LabHosts } from "../lab/lab-hosts.ts";
import { execOn, runOn } from "../lab/node-exec.ts";
import type { Tell } from "./steps.ts";

export const fileName = "sample.txt";

/** The place in which the demo stores its file. */
export interface Storage {
  readonly kind: "share" | "pool";
  /** The address that moves to another host after a failure; null if there is none. */
  readonly virtualIp: string | null;
  /** Creates what does not exist yet. */
  create(tell: Tell): Promise<void>;
  /** Waits until clients are served, and returns a host that serves them. */
  servingHost(): Promise<string>;
  /** The command that stores its standard input as the file, or that prints the file. */
  command(action: "put" | "get"): string[];
}

const readTimeoutMs = 240_000;
const readIntervalMs = 1000;

/** A file of 1 MiB that one host writes and reads. */
export class SampleFile {
  /** Differs in every run, so that the file of an earlier run cannot pass for it. */
  readonly #content = randomBytes(2 ** 19).toString("hex");
  readonly #lab: LabHosts;
  readonly #client: string;
  readonly #storage: Storage;

  constructor(lab: LabHosts, client: string, storage: Storage) {
    this.#lab = lab;
    this.#client = client;
    this.#storage = storage;
  }

  async write(): Promise<void> {
    const options = { input: this.#content, deadlineMs: 120_000 };
    await runOn(this.#lab, this.#client, this.#storage.command("put"), options);
  }

  /**
   * Resolves as soon as the client has read the file. Throws PROGRAM_FAILED if the content differs.
   * The attempts overlap, because an attempt that is waiting for the failed host would make the pause look longer.
   */
  async readBack(): Promise<void> {
    const deadline = performance.now() + readTimeoutMs;
    const read = Promise.withResolvers<string>();
    let lastError = "";
    const attempt = async (): Promise<void> => {
      const command = ["timeout", "10", ...this.#storage.command("get")];
      const { exitCode, stdout, stderr } = await execOn(this.#lab, this.#client, command);
      if (exitCode === 0) read.resolve(stdout);
      else lastError = stderr.trim();
    };
    while (performance.now() < deadline) {
      attempt().catch(read.reject);
      const content = await Promise.race([read.promise, delay(readIntervalMs)]);
      if (content === this.#content) return;
      if (content !== undefined)
        throw new LabError("PROGRAM_FAILED", `${fileName} differs from what was written`);
    }
    throw new LabError(
      "DEADLINE_EXCEEDED",
      `${fileName} is unreadable after ${readTimeoutMs / 1000} s: ${lastError}`,
    );
  }
}
