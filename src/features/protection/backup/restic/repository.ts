import { mkdir, mkdtemp, readdir, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { z } from "zod";
import { type MountedCommand, mountFailure } from "#ceph/command/cephfs-mount.ts";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { signatureV2Credentials } from "#features/access/s3/client-settings.ts";
import { jsonIn } from "#ids/json.ts";
import { runProgram } from "#process/run-program.ts";
import { type PythonTask, runPythonTask, type TaskRefusal } from "#python/task.ts";
import { credentials, type SftpServer } from "../contract.ts";
import type { Location } from "../targets/location.ts";
import { deletionDenied } from "./refusals.ts";
import { cacheEviction, prepareCache } from "./restic-cache.ts";
import {
  exitCodeOf,
  exitCodes,
  type Finding,
  faultIn,
  findingOf,
  isDeniedOverHttp,
  isFinalRefusal,
  isLockLeftBehind,
  isPanic,
  resticFailure,
  withoutRetry,
} from "./restic-errors.ts";
import { expendable } from "./restic-memory.ts";
import { SshClient } from "./ssh-client.ts";
import type { ListedSnapshot } from "./tags.ts";

/** Everything secret about a repository. The monitors' key store holds it. */
export const secrets = credentials.extend({
  /** The SFTP server's key as it was first seen, in the form of `known_hosts`. */
  host_keys: z.string().optional(),
  /** Passphrases whose keys an unfinished change of the passphrase still has to remove. */
  retired_passphrases: z.array(z.string()).optional(),
  /** The passphrase that an absent disk gets when it returns. */
  next_passphrase: z.string().optional(),
});
export type Secrets = z.output<typeof secrets>;

export interface RepositoryOptions {
  readonly location: Pick<Location, "kind" | "url">;
  readonly secrets: Secrets;
  /** The directory for restic's cache and for temporary files. */
  readonly directory: string;
  readonly limitBytes?: number | null;
  readonly signal: AbortSignal;
}

const message = z.looseObject({
  message_type: z.string(),
  message: z.string().optional(),
  error: z.object({ message: z.string().optional() }).optional(),
  item: z.string().optional(),
});
/** A line of JSON from restic or from our helper. */
export type Message = z.output<typeof message>;

/** A command line or a Python task, and the variables that it needs in addition to the repository's. */
export type Command = ({ readonly argv: readonly string[] } | Pick<PythonTask, "name" | "request">) & {
  readonly env?: Readonly<Record<string, string>>;
};

export interface RunOptions {
  readonly onMessage?: (message: Message) => void;
  /** Receives restic's messages about single files that it could not process. */
  readonly onError?: (message: Message) => void;
  /** Stops this command, in addition to the repository's signal. */
  readonly signal?: AbortSignal;
  /** Receives the lines of standard output that are not messages. */
  readonly onOutput?: (line: string) => void;
  readonly cwd?: string;
  /** Text for the command's standard input. */
  readonly input?: string;
  /** Runs the command in a directory of CephFS. */
  readonly mount?: (argv: readonly string[]) => Promise<MountedCommand>;
  readonly deadlineMs?: number;
  /** Ends the command at the first file that cannot be downloaded. restic would try each other file for 15 minutes. */
  readonly stopsWhenInterrupted?: boolean;
}

/** A backup, a check or a restore can take months. */
const longestRunMs = Number.POSITIVE_INFINITY;
/** restic would retry an unreachable server for 15 minutes. */
const openTimeoutMs = 45_000;
const listTimeoutMs = 240_000;
const keptComplaints = 3;

const snapshotList = z.array(
  z.object({
    id: z.string(),
    time: z.string(),
    tree: z.string(),
    hostname: z.string().default(""),
    tags: z.array(z.string()).nullish(),
  }),
);

const config = z.object({ id: z.string() });
const keyList = z.array(z.object({ id: z.string(), current: z.boolean() }));

/** One restic repository, for the duration of one operation. Methods throw the errors of `resticFailure`. */
export class Repository {
  readonly url: string;
  /** A private directory that is deleted after the operation. */
  readonly workDirectory: string;
  /** Undefined unless the repository is on an SFTP server. */
  readonly ssh: SshClient | undefined;
  readonly #options: RepositoryOptions;
  readonly #usesCache: boolean;
  readonly #findings = new Map<Finding, string>();
  #hasUnreadableSnapshots = false;
  #refusesDeletion = false;
  #id: string | undefined;
  /** The variables that replace the access key once the server has denied an upload with the default signature. */
  #olderSignature: Record<string, string> | undefined;

  private constructor(options: RepositoryOptions, workDirectory: string, usesCache: boolean) {
    this.#usesCache = usesCache;
    this.url = options.location.url;
    this.workDirectory = workDirectory;
    this.#options = options;
    const { location, secrets, signal } = options;
    this.ssh = location.kind === "sftp" ? new SshClient(this.url, secrets, workDirectory, signal) : undefined;
  }

  static async use<T>(options: RepositoryOptions, work: (repository: Repository) => Promise<T>): Promise<T> {
    const { directory } = options;
    await mkdir(directory, { recursive: true, mode: 0o700 });
    const prefix = `work-${process.pid}-`;
    for (const name of await readdir(directory)) {
      const isLeftByCrash = name.startsWith("work-") && !name.startsWith(prefix);
      if (isLeftByCrash) await rm(join(directory, name), { recursive: true, force: true });
    }
    const usesCache = await prepareCache(directory);
    const workDirectory = await mkdtemp(join(directory, prefix));
    const eviction = cacheEviction(directory);
    try {
      const repository = new Repository(options, workDirectory, usesCache);
      await repository.ssh?.writeFiles();
      return await work(repository);
    } finally {
      await eviction.stop();
      await rm(workDirectory, { recursive: true, force: true });
    }
  }

  /** restic leaves such snapshots out of its list, with only a warning. */
  get hasUnreadableSnapshots(): boolean {
    return this.#hasUnreadableSnapshots;
  }

  /** Whether the target has refused to delete a file during this operation. restic often succeeds nevertheless. */
  get refusesDeletion(): boolean {
    return this.#refusesDeletion;
  }

  /** The first complaint of each kind that restic has made during this operation. */
  get findings(): ReadonlyMap<Finding, string> {
    return this.#findings;
  }

  /** The command line of restic for this repository. It contains no secret. */
  restic(...args: readonly string[]): string[] {
    const { limitBytes } = this.#options;
    const limit = limitBytes == null ? null : Math.round(limitBytes / 1024);
    return [
      "restic",
      "--json",
      ...(this.#usesCache ? [] : ["--no-cache"]),
      ...(limit === null ? [] : [`--limit-upload=${limit}`, `--limit-download=${limit}`]),
      ...(this.ssh ? ["--option", `sftp.command=${this.ssh.relay.command}`] : []),
      ...args,
    ];
  }

  #environment(): Record<string, string> {
    const { secrets, directory } = this.#options;
    return {
      RESTIC_REPOSITORY: this.url,
      RESTIC_PASSWORD: secrets.passphrase,
      RESTIC_CACHE_DIR: join(directory, "cache"),
      RESTIC_PROGRESS_FPS: "1",
      // Each mount has another device number, which would otherwise change the record of every file.
      RESTIC_FEATURES: "device-id-for-hardlinks",
      TMPDIR: this.workDirectory,
      ...(secrets.access_key !== undefined && { AWS_ACCESS_KEY_ID: secrets.access_key }),
      ...(secrets.secret_key !== undefined && { AWS_SECRET_ACCESS_KEY: secrets.secret_key }),
      ...(secrets.region !== undefined && { AWS_DEFAULT_REGION: secrets.region }),
      ...this.#olderSignature,
      ...this.ssh?.relay.env,
    };
  }

  /**
   * Runs a command with the repository's variables. If the repository is locked, restic is asked once to remove stale
   * locks. It removes only the locks of dead processes of this host, and locks not refreshed for 30 minutes.
   * @returns the result, if the command is a task
   */
  async run(command: Command, options: RunOptions = {}): Promise<unknown> {
    try {
      return await this.#runOnce(command, options);
    } catch (error) {
      if (exitCodeOf(error) !== exitCodes.locked) throw error;
      await this.#runOnce({ argv: this.restic("unlock") }, {});
      return this.#runOnce(command, options);
    }
  }

  /** The first upload of every command is its lock or its key, so a denied command has changed nothing. */
  async #runOnce(command: Command, options: RunOptions): Promise<unknown> {
    const hadOlderSignature = this.#olderSignature !== undefined;
    try {
      return await this.#execute(command, options);
    } catch (error) {
      const { access_key, secret_key } = this.#options.secrets;
      if (hadOlderSignature || !access_key || !secret_key || !isDeniedOverHttp(this.url, error)) throw error;
      const file = join(this.workDirectory, "s3-key.json");
      await writeFile(file, signatureV2Credentials({ access_key, secret_key }), { mode: 0o600 });
      this.#olderSignature = {
        AWS_ACCESS_KEY_ID: "",
        AWS_SECRET_ACCESS_KEY: "",
        AWS_SHARED_CREDENTIALS_FILE: "/dev/null",
        MINIO_SHARED_CREDENTIALS_FILE: file,
      };
      return this.#execute(command, options);
    }
  }

  async #execute(command: Command, options: RunOptions): Promise<unknown> {
    const { signal, secrets } = this.#options;
    const { onMessage, onOutput, cwd, input, mount, deadlineMs = longestRunMs } = options;
    const argv = "argv" in command ? command.argv : [];
    // On SIGTERM, restic removes its lock.
    const started = (await mount?.(expendable(argv))) ?? {
      args: ["--pdeathsig", "TERM", ...expendable(argv)],
      env: {},
    };
    const localDirectory = `${this.#options.directory}/`;
    const complaints = new Set<string>();
    const refused = new AbortController();
    let last = "";
    const onLine = (line: string, stream: "stdout" | "stderr"): void => {
      const parsed = line.startsWith('{"message_type"') ? message.safeParse(jsonIn(line)).data : undefined;
      if (stream === "stdout") {
        if (parsed === undefined) onOutput?.(line);
        else onMessage?.(parsed);
        return;
      }
      if (parsed?.message_type === "error") options.onError?.(parsed);
      const text = parsed === undefined ? line : (parsed.error?.message ?? parsed.message ?? "");
      // That the context was cancelled only repeats that we have stopped restic.
      if (text.trim() === "" || text.endsWith("context canceled")) return;
      if (text.startsWith("Remove(") && deletionDenied.test(text)) this.#refusesDeletion = true;
      if (isLockLeftBehind(text)) return;
      if (text.includes("failed to load snapshot")) this.#hasUnreadableSnapshots = true;
      last = redacted(
        withoutRetry(text)
          .replace(/^Fatal: /, "")
          .replace(/\s+/g, " ")
          .trim(),
        secrets,
      ).slice(0, 300);
      const finding = findingOf(text, localDirectory);
      if (finding !== null && !this.#findings.has(finding)) this.#findings.set(finding, last);
      const isFinal =
        isFinalRefusal(this.url, text) ||
        (finding === "interrupted" && options.stopsWhenInterrupted === true);
      if (refused.signal.aborted) return;
      if (isFinal) complaints.clear();
      if (complaints.size < keptComplaints || isPanic(last)) complaints.add(last);
      if (isFinal) refused.abort();
    };
    const onProgress = (progress: unknown): void => {
      const parsed = message.safeParse(progress).data;
      if (parsed !== undefined) onMessage?.(parsed);
    };
    const run = {
      deadlineMs,
      signal: AbortSignal.any([signal, refused.signal, options.signal ?? signal]),
      env: { ...this.#environment(), ...command.env, ...started.env },
      onLine,
      ...(cwd !== undefined && { cwd }),
      ...(input !== undefined && { input }),
    };
    try {
      if ("name" in command)
        return await runPythonTask({ ...command, launcher: started.args, onProgress, refusalError }, run);
      await runProgram("setpriv", started.args, run);
      return undefined;
    } catch (error) {
      signal.throwIfAborted();
      options.signal?.throwIfAborted();
      if (last !== "" && !refused.signal.aborted) complaints.add(last);
      const failure = resticFailure(mountFailure(error), { url: this.url, localDirectory }, [
        ...((await this.ssh?.takeErrors()) ?? []),
        ...complaints,
      ]);
      if (!isMicrocephError(failure) || faultIn(failure)?.kind !== "key-refused") throw failure;
      const key = await this.ssh?.publicKey();
      const data = { ...failure.data, fault: { kind: "key-refused", key }, public_key: key };
      throw new MicrocephError(failure.code, failure.message, { data });
    }
  }

  /** The standard output of restic. Reading takes no lock, so it also works on a locked, full or read-only repository. */
  async read(args: readonly string[], deadlineMs = longestRunMs): Promise<string> {
    const lines: string[] = [];
    await this.run(
      { argv: this.restic("--no-lock", ...args) },
      { onOutput: (line) => lines.push(line), deadlineMs },
    );
    return lines.join("\n");
  }

  /** restic's ID of the repository, which does not depend on its location. */
  async id(): Promise<string> {
    this.#id ??= config.parse(jsonIn(await this.read(["cat", "config"], openTimeoutMs))).id;
    return this.#id;
  }

  /** Checks the location and the passphrase. Returns false if the location has no repository. */
  async exists(): Promise<boolean> {
    try {
      await this.id();
      return true;
    } catch (error) {
      if (exitCodeOf(error) === exitCodes.noRepository) return false;
      throw error;
    }
  }

  async create(): Promise<void> {
    await this.run({ argv: this.restic("init") }, { deadlineMs: listTimeoutMs });
  }

  /** The IDs of the key that the passphrase has opened and of the other keys; null if the passphrase opens none. */
  async keys(): Promise<{ opened: string | undefined; others: string[] } | null> {
    try {
      const keys = keyList.parse(jsonIn(await this.read(["key", "list"], openTimeoutMs)));
      const others = keys.filter(({ current }) => !current).map(({ id }) => id.slice(0, 8));
      return { opened: keys.find(({ current }) => current)?.id, others };
    } catch (error) {
      if (exitCodeOf(error) === exitCodes.wrongPassword) return null;
      throw error;
    }
  }

  async addKey(passphrase: string): Promise<void> {
    await this.run(
      { argv: this.restic("key", "add") },
      { input: `${passphrase}\n`, deadlineMs: listTimeoutMs },
    );
  }

  async removeKey(id: string): Promise<void> {
    await this.run({ argv: this.restic("key", "remove", id) }, { deadlineMs: listTimeoutMs });
  }

  /** For an SFTP target, returns the public key for the login and the repository's full path. Both are stored in the target's state. */
  async describeServer(): Promise<{ readonly sftp?: SftpServer }> {
    const { ssh } = this;
    return ssh ? { sftp: { public_key: await ssh.publicKey(), path: (await ssh.fullPath()) ?? null } } : {};
  }

  async snapshots(): Promise<ListedSnapshot[]> {
    const deadlineMs = this.#options.location.kind === "s3" ? 2 * openTimeoutMs : listTimeoutMs;
    const listed = snapshotList.safeParse(jsonIn(await this.read(["snapshots"], deadlineMs))).data;
    if (listed === undefined)
      throw new MicrocephError("PROGRAM_FAILED", "restic's list of snapshots is not valid");
    return listed.map(({ id, time, tree, hostname, tags }) => ({
      id: id.slice(0, 8),
      fullId: id,
      tree,
      time: Date.parse(time),
      host: hostname,
      tags: tags ?? [],
    }));
  }
}

/** `resticFailure` classifies all failures of a task, also the refusals of the modules that snapshots use. */
function refusalError({ message }: TaskRefusal): MicrocephError {
  return new MicrocephError("PROGRAM_FAILED", message, { data: { exitCode: 1 } });
}

/** Only messages are redacted: a passphrase such as "snapshot" also occurs in restic's results. */
function redacted(text: string, { passphrase, secret_key: key }: Secrets): string {
  return [passphrase, key ?? passphrase].reduce((all, secret) => all.replaceAll(secret, "***"), text);
}
