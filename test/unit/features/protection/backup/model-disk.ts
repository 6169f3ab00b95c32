import { mkdtemp, readFile, rm } from "node:fs/promises";
import { tmpdir } from "node:os";
import { join } from "node:path";
import { onTestFinished } from "vitest";
import { z } from "zod";
import { type Command, Repository, type RunOptions } from "#features/protection/backup/restic/repository.ts";
import type { Snapshot } from "#features/protection/backup/restic/tags.ts";
import { createCheapRepository } from "#test/support/cheap-restic-key.ts";

export interface Clock {
  now: number;
}

const pathRequest = z.object({ snapshot: z.string(), root: z.string(), path: z.string() });

type Restic = Pick<Repository, "run" | "read">;

/** The four commands of restic that the history needs. */
function resticInMemory(): Restic {
  const stored = new Map<string, { snapshot: object; text: string }>();
  let count = 0;
  return {
    async run(command, { input, cwd = "", onMessage } = {}) {
      const argv = "argv" in command ? command.argv : [];
      if (argv.includes("forget")) for (const id of argv) stored.delete(id);
      if (!argv.includes("backup")) return;
      const values = (flag: string): string[] =>
        argv.flatMap((one) => (one.startsWith(flag) ? one.slice(flag.length).split(",") : []));
      const id = (++count).toString(16).padStart(8, "0");
      const text = input ?? (await readFile(join(cwd, "catalog.json"), "utf8"));
      const time = `${values("--time=")}Z`;
      stored.set(id, {
        snapshot: { id, time, tree: id, hostname: values("--host=")[0], tags: values("--tag=") },
        text,
      });
      onMessage?.({
        message_type: "summary",
        snapshot_id: id,
        total_bytes_processed: text.length,
        data_added: 0,
      });
    },
    async read([verb, id = ""]) {
      if (verb === "snapshots") return JSON.stringify([...stored.values()].map(({ snapshot }) => snapshot));
      return stored.get(id)?.text ?? Promise.reject(new Error(`there is no snapshot ${id}`));
    },
  };
}

/** A repository whose snapshots get their times from a simulated clock. It is deleted after the test. */
export class ModelDisk {
  /** The snapshot that reads as garbage. */
  damaged: string | undefined;
  /** Runs before each command that changes the repository. */
  beforeWrite: (() => void) | undefined;
  readonly #directory: string;
  readonly #clock: Clock;
  readonly #memory: Restic | undefined;
  /** What restic has answered since the last write. */
  readonly #answers = new Map<string, string>();

  private constructor(directory: string, clock: Clock, memory: Restic | undefined) {
    this.#directory = directory;
    this.#clock = clock;
    this.#memory = memory;
  }

  static async create(kind: "restic" | "memory", clock: Clock): Promise<ModelDisk> {
    const directory = await mkdtemp(join(tmpdir(), "backup-model-"));
    onTestFinished(() => rm(directory, { recursive: true, force: true }));
    if (kind === "restic") await createCheapRepository(join(directory, "repository"), "passphrase");
    return new ModelDisk(directory, clock, kind === "memory" ? resticInMemory() : undefined);
  }

  use<T>(work: (repository: Repository) => Promise<T>): Promise<T> {
    const options = {
      location: { kind: "directory", url: join(this.#directory, "repository") },
      secrets: { passphrase: "passphrase" },
      directory: join(this.#directory, "state"),
      signal: new AbortController().signal,
    } as const;
    return Repository.use(options, (repository) => {
      const restic = this.#memory ?? {
        run: repository.run.bind(repository),
        read: repository.read.bind(repository),
      };
      repository.run = (command, how) => this.#run(restic, command, how);
      repository.read = (args) => this.#read(restic, args);
      return work(repository);
    });
  }

  snapshots(): Promise<Snapshot[]> {
    return this.use((repository) => repository.snapshots());
  }

  async #run(restic: Restic, command: Command, options?: RunOptions): Promise<unknown> {
    if (!("argv" in command)) {
      // The only task asks whether a copy has a path. The model stores the files of a source as one JSON object.
      const { snapshot, root, path } = pathRequest.parse(command.request);
      return path in JSON.parse(await this.#read(restic, ["dump", snapshot, root]));
    }
    if (command.argv.includes("--no-lock")) return restic.run(command, options);
    this.beforeWrite?.();
    this.#answers.clear();
    this.#clock.now += 1000;
    const time = new Date(this.#clock.now).toISOString().slice(0, 19).replace("T", " ");
    const argv = command.argv.flatMap((one) => (one === "backup" ? [one, `--time=${time}`] : one));
    return restic.run({ argv, env: { TZ: "UTC" } }, options);
  }

  async #read(restic: Restic, args: readonly string[]): Promise<string> {
    if (args.some((one) => one === this.damaged)) return "garbage";
    const answer = this.#answers.get(args.join()) ?? (await restic.read(args));
    this.#answers.set(args.join(), answer);
    return answer;
  }
}
