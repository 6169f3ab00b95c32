import { readFileSync } from "node:fs";
import { join } from "node:path";
import { setTimeout as delay } from "node:timers/promises";
import type { DebianMachine } from "#scripts/vm/debian-machine.ts";

const writer = "/root/kernel-writer.py";
/** A writer has recovered from a fault when it has finished this many further rounds. */
const roundsAfterFault = 8;
const recoveryDeadlineMs = 300_000;

/** Continuous, checksummed I/O in several directories of a virtual machine, with one writer for each. */
export class KernelWorkload {
  readonly #client: DebianMachine;
  readonly #directories: ReadonlyMap<string, string>;
  #finishedRounds: ReadonlyMap<string, readonly number[]> = new Map();

  /** @param directories the directory of each writer, by the writer's name */
  constructor(client: DebianMachine, directories: Readonly<Record<string, string>>) {
    this.#client = client;
    this.#directories = new Map(Object.entries(directories));
  }

  async start(): Promise<void> {
    const source = readFileSync(join(import.meta.dirname, "kernel-writer.py"), "base64");
    await this.#client.ok(`base64 -d >${writer} <<<${source}`);
    for (const [name, directory] of this.#directories) {
      await this.#client.ok(
        `(python3 ${writer} write ${directory} & echo $! >/run/${name}.pid; wait $!; echo "exit code $?") >/run/${name}.log 2>&1 &`,
      );
    }
    await this.progress();
  }

  /** Waits until every writer has finished further rounds. Rejects if a writer has failed or stays blocked. */
  async progress(): Promise<void> {
    const deadline = performance.now() + recoveryDeadlineMs;
    const before = await this.#rounds();
    for (;;) {
      const blocked = [...(await this.#rounds())].flatMap(([name, rounds]) =>
        rounds.length < (before.get(name)?.length ?? 0) + roundsAfterFault ? [name] : [],
      );
      if (blocked.length === 0) return;
      if (performance.now() > deadline) throw await this.#failure(`I/O is blocked on ${blocked.join(", ")}`);
      // Each poll starts processes in the guest, which is slow under emulation.
      await delay(2000);
    }
  }

  /** Runs an action, waits for I/O to continue, and prints and returns each writer's longest round in seconds. */
  async measure(description: string, action: () => Promise<unknown>): Promise<Record<string, number>> {
    const before = await this.#rounds();
    await action();
    await this.progress();
    const stalls = [...(await this.#rounds())].map(
      ([name, rounds]) => [name, Math.max(...rounds.slice(before.get(name)?.length))] as const,
    );
    const text = stalls.map(([name, seconds]) => `${name} ${seconds.toFixed(1)} s`).join(", ");
    process.stdout.write(`Longest stall, ${description}: ${text}\n`);
    return Object.fromEntries(stalls);
  }

  /** Stops each writer after its current round. */
  async stop(): Promise<void> {
    for (const name of this.#directories.keys()) {
      await this.#client.ok(
        `kill $(</run/${name}.pid); until grep -q '^exit code' /run/${name}.log; do sleep 0.5; done`,
      );
    }
    this.#finishedRounds = await this.#rounds("exit code 0");
  }

  /** Checks everything that the stopped writers wrote. The guest may have been rebooted since `stop`. */
  async verify(): Promise<void> {
    if (this.#finishedRounds.size === 0)
      throw new Error("the writers must be stopped before their data is verified");
    for (const [name, rounds] of this.#finishedRounds) {
      await this.#client.ok(`python3 ${writer} verify ${this.#directories.get(name)} ${rounds.length}`);
    }
  }

  /** The duration of every finished round. Any other line in a writer's log is an error, unless it is `expected`. */
  async #rounds(expected?: string): Promise<Map<string, number[]>> {
    const names = [...this.#directories.keys()];
    const logs = await this.#client.ok(
      `printf '%s\\0' ${names.map((name) => `"$(</run/${name}.log)"`).join(" ")}`,
    );
    const rounds = new Map<string, number[]>();
    for (const [index, name] of names.entries()) {
      const lines = (logs.split("\0")[index] ?? "")
        .split("\n")
        .filter((line) => line !== "" && line !== expected);
      const errors = lines.filter((line) => Number.isNaN(Number(line)));
      if (errors.length > 0) throw await this.#failure(`the writer on ${name} failed:\n${errors.join("\n")}`);
      rounds.set(name, lines.map(Number));
    }
    return rounds;
  }

  async #failure(message: string): Promise<Error> {
    return new Error(`${message}\nThe client's kernel log:\n${await this.#client.ok("dmesg | tail -n 60")}`);
  }
}
