import { MicrocephError } from "../../errors/microceph-error.ts";
import { runProgram } from "../../process/run-program.ts";
import type { AdminPaths } from "./admin-mount.ts";
import type { CallOptions } from "./commands.ts";
import { pythonModuleCommand } from "./python-module.ts";

export interface PythonTask {
  /** The Python module whose `main` calls `python_task.run`, and the module's directory. */
  readonly module: string;
  readonly directory: string;
  /**
   * The module's input. The request is passed on standard input, not as an argument, so it may safely contain a key.
   */
  readonly request: object;
  /** Receives each line that the module prints, except the line with the result. */
  readonly onLine?: (line: string) => void;
}

/** Runs a Python module as `client.admin`, and returns its result. Throws PROGRAM_FAILED, DEADLINE_EXCEEDED. */
export async function runPythonTask(
  { cephConf: conf, adminKeyring: keyring }: AdminPaths,
  { module, directory, request, onLine }: PythonTask,
  { deadlineMs = 60_000, signal }: CallOptions,
): Promise<unknown> {
  const { argv, env } = pythonModuleCommand(directory, module);
  let result: string | undefined;
  const { stderr } = await runProgram("setpriv", ["--pdeathsig", "KILL", ...argv], {
    ...{ deadlineMs, env, ...(signal && { signal }) },
    input: JSON.stringify({ ...request, conf, keyring }),
    onLine: (line) => {
      if (line.startsWith("result: ")) result = line.slice("result: ".length);
      else onLine?.(line);
    },
  });
  // If Python cannot import the module, it reports the error and runs `ceph --version`, which succeeds.
  if (result === undefined) throw new MicrocephError("PROGRAM_FAILED", `${module} failed: ${stderr.trim()}`);
  return JSON.parse(result);
}
