import { AsyncLocalStorage } from "node:async_hooks";
import { existsSync } from "node:fs";
import type { FileHandle } from "node:fs/promises";
import { createRequire, syncBuiltinESMExports } from "node:module";

/** Thrown where a process that was killed would go on; nobody lives to see it. */
class Killed extends Error {}

/**
 * A process in a test that can be killed at one of its steps as SIGKILL would: from then on nothing that it
 * began goes on, no `finally` and no `catch` of it changes anything, and what it had on disk stays as it was.
 * Its steps are its writes to files (seen where they leave for the system) and what calls `step` itself.
 */
export class CrashableProcess {
  readonly name: string;
  readonly steps: string[] = [];
  killAtStep = Number.POSITIVE_INFINITY;
  #alive = true;
  readonly #dying: (() => void)[] = [];

  constructor(name: string) {
    this.name = name;
  }

  get alive(): boolean {
    return this.#alive;
  }

  /** Run its main function. */
  run<T>(main: () => T): T {
    return current.run(this, main);
  }

  /** Called when it is killed, or at once when it is dead. */
  onDeath(act: () => void): void {
    if (this.#alive) this.#dying.push(act);
    else act();
  }

  kill(): void {
    if (!this.#alive) return;
    this.#alive = false;
    for (const act of this.#dying) act();
  }

  /** A step of asynchronous work: never resolves for the dead. */
  async step(what: string): Promise<void> {
    if (!this.#pass(what)) await new Promise<never>(() => undefined);
  }

  /** A step of synchronous work: throws for the dead. */
  stepNow(what: string): void {
    if (!this.#pass(what)) throw new Killed(`${this.name} was killed`);
  }

  #pass(what: string): boolean {
    if (!this.#alive) return false;
    this.steps.push(what);
    if (this.steps.length >= this.killAtStep) this.kill();
    return this.#alive;
  }
}

const current = new AsyncLocalStorage<CrashableProcess>();

type Functions = Record<string, (...args: unknown[]) => unknown>;
const watched = ["rename", "mkdir", "rm", "symlink", "link", "writeFile", "open", "unlink"];
const watchedInThread = ["rename", "mkdir", "open"];

/** What a call is as a step. Opening is one because of what is written next; what finds all as it is to be is none. */
function stepOf(name: string, args: readonly unknown[]): string | null {
  const path = String(name === "rename" || name === "symlink" || name === "link" ? args[1] : args[0]);
  const idle =
    (name === "open" && !/^[wa]/.test(String(args[1]))) ||
    (name === "mkdir" && existsSync(path)) ||
    (name === "rm" && !existsSync(path));
  const end = path
    .replaceAll(/[0-9a-f-]{8,}/g, "*")
    .split("/")
    .slice(-2);
  return idle ? null : `${name} ${end.join("/")}`;
}

/** Put another function in the place of one of Node's; the result puts that back. */
function wrap(
  module: string,
  name: string,
  by: (original: Functions[string], args: unknown[]) => unknown,
): () => void {
  const functions = createRequire(import.meta.url)(module) as Functions;
  const original = functions[name];
  if (original === undefined) throw new Error(`there is no ${name}`);
  functions[name] = (...args) => by(original, args);
  return () => {
    functions[name] = original;
  };
}

/** Make writes to files steps of the process that does them; the result undoes it. */
export function watchFiles(): () => void {
  const awaited = watched.map((name) =>
    wrap("node:fs/promises", name, async (original, args) => {
      const process = current.getStore();
      const step = stepOf(name, args);
      if (process !== undefined && step !== null) await process.step(step);
      const result = await original(...args);
      // What a process has open is closed with it.
      if (name === "open") process?.onDeath(() => void (result as FileHandle).close().catch(() => undefined));
      if (process?.alive === false) await new Promise<never>(() => undefined);
      return result;
    }),
  );
  const inThread = watchedInThread.map((name) =>
    wrap("node:fs", `${name}Sync`, (original, args) => {
      const step = stepOf(name, args);
      if (step !== null) current.getStore()?.stepNow(step);
      return original(...args);
    }),
  );
  syncBuiltinESMExports();
  return () => {
    for (const undo of [...awaited, ...inThread]) undo();
    syncBuiltinESMExports();
  };
}
