import { MicrocephError } from "../../errors/microceph-error.ts";
import { runProgram } from "../../process/run-program.ts";
import type { CephPaths } from "../config/ceph-paths.ts";
import type { CallOptions } from "./commands.ts";
import { pythonModuleCommand } from "./python-module.ts";

export type AdminPaths = Pick<CephPaths, "cephConf" | "adminKeyring">;

/** A module that handles SIGTERM gets this long to close its session, which would otherwise block other clients. */
const closeTimeoutMs = 20_000;

export interface AdminMountTask {
  /** The Python module whose `main` calls `admin_mount.run`, and the module's directory. */
  readonly module: string;
  readonly directory: string;
  readonly request: Readonly<Record<string, unknown>> & {
    readonly fs: string;
    /** Only this directory is mounted, so that no symbolic link leads out of it. */
    readonly root?: string;
    /** Ceph's options for this client. */
    readonly options?: Readonly<Record<string, string>>;
  };
  /** The start of the error message if the module gives no result. */
  readonly failure: string;
  /** Receives each line that the module prints, except the line with the result. */
  readonly onLine?: (line: string) => void;
  /** A command that starts the module, such as `unshare --mount`. */
  readonly launcher?: readonly string[];
}

/**
 * Runs a Python module on a file system that is mounted as `client.admin`, and returns the module's result. The file
 * system needs an active metadata server. Throws PROGRAM_FAILED, DEADLINE_EXCEEDED.
 */
export async function runOnAdminMount(
  { cephConf: conf, adminKeyring: keyring }: AdminPaths,
  { module, directory, request, failure, onLine, launcher = [] }: AdminMountTask,
  { deadlineMs = 60_000, signal }: CallOptions,
): Promise<string> {
  const python = pythonModuleCommand(directory, module);
  const env = { ...python.env, MICROCEPH_ADMIN_MOUNT: JSON.stringify({ ...request, conf, keyring }) };
  let result: string | undefined;
  const { stderr } = await runProgram("setpriv", ["--pdeathsig", "TERM", ...launcher, ...python.argv], {
    deadlineMs,
    env,
    killAfterMs: closeTimeoutMs,
    onLine: (line) => {
      if (line.startsWith("result: ")) result = line.slice("result: ".length);
      else onLine?.(line);
    },
    ...(signal && { signal }),
  });
  // The exit code does not show whether the module ran. If Python cannot import the module, Python prints the error and
  // then runs `ceph --version`, which succeeds.
  if (result === undefined) throw new MicrocephError("PROGRAM_FAILED", `${failure}: ${stderr.trim()}`);
  return result;
}
