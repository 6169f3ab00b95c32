// Applies the same random operations to a share and to a local directory, and compares every result.

import { mkdirSync, mkdtempSync, rmSync } from "node:fs";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { isDeepStrictEqual } from "node:util";
import { expect } from "vitest";
import { run } from "#scripts/lab/run.ts";
import { Random } from "#test/support/virtual-time.ts";
import { minutes } from "../cluster.ts";
import type { Lab } from "../lab.ts";
import { sambaPython } from "../samba-python.ts";
import { passwordOf } from "../smb-client.ts";
import { type Ability, type Operation, OperationGenerator, observer } from "./operations.ts";

/** The seed in `SHARE_SEED`, or else the given ones. */
export function shareSeeds(...defaults: number[]): number[] {
  return process.env.SHARE_SEED === undefined ? defaults : [Number(process.env.SHARE_SEED)];
}

/** A description of each directory, file and stream, by its relative path. */
export type Tree = Readonly<Record<string, string>>;

/** A way to reach a share. */
export interface ShareAccess {
  readonly abilities: readonly Ability[];
  /** Performs the operations below a directory of the share, and returns the output of `replay.py`. */
  replay(directory: string, operations: readonly Operation[]): Promise<string>;
}

const replayArguments = ["-B", join(import.meta.dirname, "replay.py")];

/** `protocol` selects the module `PROTOCOL_client.py`, which reads the other fields. */
function labAccess(lab: Lab, node: string, place: object, abilities: readonly Ability[]): ShareAccess {
  return {
    abilities,
    async replay(directory, operations) {
      const input = JSON.stringify({ place: { ...place, root: `/${directory}` }, operations });
      const { exitCode, stdout, stderr } = await lab.exec(node, [sambaPython(), ...replayArguments], {
        ...minutes(5),
        input,
      });
      // Samba's library crashes when a server refuses a copy. That is the result of the operation in progress.
      return exitCode === 0 ? stdout : stdout + JSON.stringify({ clientExitCode: exitCode, stderr });
    },
  };
}

export function smbAccess(
  lab: Lab,
  node: string,
  server: string,
  share: string,
  user: string,
  port?: number,
): ShareAccess {
  const place = { protocol: "smb", server, port, share, user, password: passwordOf(user) };
  return labAccess(lab, node, place, ["copy", "punch", "streams"]);
}

/** The gateway must accept NFS 4.0. */
export function nfsAccess(lab: Lab, node: string, server: string, share: string): ShareAccess {
  return labAccess(lab, node, { protocol: "nfs", server, share }, []);
}

/** A temporary directory on this machine. */
export class LocalDirectory implements Disposable {
  readonly #home = mkdtempSync(join(tmpdir(), "microceph-differential-"));

  constructor() {
    mkdirSync(join(this.#home, "files"));
  }

  replay(directory: string, operations: readonly Operation[]): Promise<string> {
    const root = join(this.#home, "files", directory);
    const place = { protocol: "reference", root, streams: join(this.#home, "streams") };
    return run("python3", replayArguments, { ...minutes(5), input: JSON.stringify({ place, operations }) });
  }

  [Symbol.dispose](): void {
    rmSync(this.#home, { recursive: true, force: true });
  }
}

function parseResults(output: string): unknown[] {
  return output
    .trimEnd()
    .split("\n")
    .map((line) => JSON.parse(line));
}

export async function readTree(access: ShareAccess, directory: string): Promise<Tree> {
  return JSON.parse(await access.replay(directory, [{ kind: "tree", client: observer, path: "" }]));
}

/** Waits until a new, empty share answers, and its gateway lets clients open files. */
export async function untilServed(lab: Lab, access: ShareAccess): Promise<void> {
  const file = { client: 0, path: "probe", handle: 1 };
  const operations = (["open", "close", "unlink"] as const).map((kind) => ({ kind, ...file }));
  await lab.waitFor(
    "the share to be served",
    async (note) => {
      const results = parseResults(await access.replay("", operations));
      note(results);
      return results.every((result) => result === null);
    },
    minutes(2),
  );
}

/** One seed's operations, in a new directory of a share. */
export class DifferentialTrial implements Disposable {
  /** The directory in the share. */
  readonly directory: string;
  readonly #label: string;
  #access: ShareAccess;
  readonly #generator: OperationGenerator;
  readonly #local = new LocalDirectory();
  readonly #reference: Pick<ShareAccess, "replay">;
  readonly #history: Operation[] = [];

  /** @param reference what the share is compared with, instead of a directory on this machine */
  constructor(access: ShareAccess, seed: number, directory = `seed-${seed}`, reference?: ShareAccess) {
    this.#reference = reference ?? this.#local;
    this.directory = directory;
    this.#label = `SHARE_SEED=${seed}`;
    this.#access = access;
    this.#generator = new OperationGenerator(new Random(seed), access.abilities);
  }

  /** Performs about `count` further operations, fails at the first that differs, and returns the resulting tree. */
  async compare(count: number, withFailover = false): Promise<Tree> {
    const start = this.#history.length;
    if (start === 0) this.#history.push({ kind: "mkdir", client: 0, path: "" });
    this.#history.push(...this.#generator.next(count, withFailover));
    const operations = this.#history.slice(start);
    const outputs = await Promise.all(
      [this.#reference, this.#access].map((side) => side.replay(this.directory, operations)),
    );
    const [expected = [], actual = []] = outputs.map(parseResults);
    const index = expected.findIndex((result, at) => !isDeepStrictEqual(result, actual[at]));
    if (index >= 0) expect(actual[index], this.#describe(start + index)).toEqual(expected[index]);
    return expected.at(-1) as Tree;
  }

  /** Performs the next operations through another protocol. */
  continueThrough(access: ShareAccess): void {
    this.#access = access;
  }

  /** Names the operation, and lists the earlier ones on the same path. */
  #describe(index: number): string {
    const lines = this.#history.map((operation, at) => `${at}: ${JSON.stringify(operation)}`);
    const path = JSON.stringify(this.#history[index]?.path);
    const earlier = lines.slice(0, index).filter((line) => line.includes(path));
    return [
      `${this.#label}: the share differs from its reference at operation ${lines[index]}`,
      "Earlier operations on that path:",
      ...earlier.slice(-15),
      "",
    ].join("\n");
  }

  [Symbol.dispose](): void {
    this.#local[Symbol.dispose]();
  }
}
