import { pythonFinds } from "#process/program-environment.ts";
import { pythonDirectory } from "#python/task.ts";

/**
 * The command that runs `host/smbd_launcher.py` through `sitecustomize.py`. Supervisors have stored this command. Any
 * change would restart every SMB gateway, and the changed command would not start after the rollback of an update.
 */
export function smbdCommand(request: object): { argv: [string, string]; env: Record<string, string> } {
  const env = {
    MICROCEPH_PYTHON_MODULE: "smbd_launcher",
    PYTHONUTF8: "1",
    MICROCEPH_SMBD: JSON.stringify(request),
  };
  return {
    argv: ["ceph", "--version"],
    env: { ...pythonFinds(import.meta.dirname, pythonDirectory), ...env },
  };
}
