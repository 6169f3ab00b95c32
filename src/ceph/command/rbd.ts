import { constants } from "node:os";
import { isMicrocephError, MicrocephError } from "#errors/microceph-error.ts";
import { withTemporaryFile } from "#files/temporary-file.ts";
import { runProgram } from "#process/run-program.ts";
import type { CephPaths } from "../config/ceph-paths.ts";
import type { CallOptions } from "./commands.ts";

/** The address of another cluster, and the credentials for it. */
export interface ForeignAccess {
  /** The cluster's monitors: `[v2:192.0.2.1:3300/0,v1:192.0.2.1:6789/0],…`. */
  readonly monHost: string;
  /** The Ceph user's name, without the prefix `client.`. */
  readonly client: string;
  readonly key: string;
}

interface ProgramOptions extends CallOptions {
  /** By default, the tools print local time without naming the zone. */
  readonly printsUtc?: true;
}

/** The arguments with which any Ceph tool connects to this node's cluster as `client.admin`. */
export function adminConnection(paths: Pick<CephPaths, "cephConf" | "adminKeyring">): string[] {
  return ["-c", paths.cephConf, "-n", "client.admin", "--keyring", paths.adminKeyring];
}

/** Runs `rbd` (rbd(8)), `rados` or `ceph` against one cluster. */
export class CephProgram {
  readonly #connection: readonly string[];
  readonly #secrets: readonly string[];

  private constructor(connection: readonly string[], secrets: readonly string[]) {
    this.#connection = connection;
    this.#secrets = secrets;
  }

  /** Connects to this node's cluster as `client.admin`. */
  static own({ cephConf, adminKeyring }: Pick<CephPaths, "cephConf" | "adminKeyring">): CephProgram {
    return new CephProgram(adminConnection({ cephConf, adminKeyring }), []);
  }

  /** Connects to another cluster while `work` runs. The key is in a temporary file that only this user can read. */
  static async foreign<T>(
    { run }: Pick<CephPaths, "run">,
    { monHost, client, key }: ForeignAccess,
    work: (program: CephProgram) => Promise<T>,
  ): Promise<T> {
    return withTemporaryFile(run, key, (file) => {
      // This node's ceph.conf must not apply to the other cluster.
      const connection = ["-c", "/dev/null", "--mon-host", monHost, "--id", client, "--keyfile", file];
      return work(new CephProgram(connection, [key]));
    });
  }

  /**
   * Runs the tool and returns its output. Throws CEPH_REFUSED with the tool's message and `data.errno`,
   * DEADLINE_EXCEEDED, CANCELLED or MISSING_PROGRAM.
   */
  async text(
    program: "rbd" | "rados" | "ceph",
    command: readonly string[],
    call: ProgramOptions = {},
  ): Promise<string> {
    const { deadlineMs = 30_000, signal, printsUtc } = call;
    try {
      const { stdout } = await runProgram(program, [...this.#connection, ...command], {
        ...{ deadlineMs, secrets: this.#secrets },
        ...(signal === undefined ? {} : { signal }),
        ...(printsUtc && { env: { TZ: "UTC" } }),
      });
      return stdout;
    } catch (error) {
      if (!isMicrocephError(error, "PROGRAM_FAILED")) throw error;
      const { exitCode, stderr } = error.data as { exitCode?: number | null; stderr?: string };
      // The exit code of `rbd` is an errno. The last line of standard error is the message, and the earlier
      // lines are its log.
      const lastLine = (stderr ?? "").trim().split("\n").at(-1) ?? "";
      throw new MicrocephError("CEPH_REFUSED", lastLine === "" ? error.message : lastLine.slice(0, 500), {
        ...{ cause: error, data: { errno: errnoOf(exitCode) } },
      });
    }
  }

  async json(
    program: "rbd" | "ceph",
    command: readonly string[],
    call: ProgramOptions = {},
  ): Promise<unknown> {
    const text = await this.text(program, [...command, "--format", "json"], call);
    try {
      return JSON.parse(text);
    } catch (error) {
      throw new MicrocephError("CEPH_REFUSED", `the output of ${program} is not valid JSON`, {
        cause: error,
      });
    }
  }
}

/** The errno name of an exit code, such as `ENOENT` for 2; null if the code is not an errno. */
function errnoOf(exitCode: number | null | undefined): string | null {
  return Object.entries(constants.errno).find(([, number]) => number === exitCode)?.[0] ?? null;
}
