import { mkdir } from "node:fs/promises";
import { join } from "node:path";
import type { Handle } from "#ids/ids.ts";
import { pythonFinds } from "#process/program-environment.ts";
import type { CephPaths } from "../config/ceph-paths.ts";
import type { DaemonDeps } from "./deps.ts";
import { installFile } from "./install-file.ts";

/**
 * Our Python modules, by the names of the system modules that they replace for the manager. Each file explains
 * its purpose.
 */
const modules = {
  "bcrypt.py": "mgr-bcrypt.py",
  "OpenSSL.py": "mgr-openssl.py",
  "mgr_module.py": "mgr-module.py",
  "mgr_util.py": "mgr-util.py",
} as const;

/**
 * The path of a marker file. While the file exists, `mgr-util.py` makes the dashboard and the Prometheus module listen
 * only on the public network.
 */
export function publicOnlyMarker(paths: Pick<CephPaths, "conf">): string {
  return join(paths.conf, "public-network-only");
}

/**
 * Installs our Python modules for the manager. In the manager's search path, our modules come first and the directory
 * `common` comes last. Idempotent.
 * @returns the manager's environment variables
 */
export async function prepareMgrPython(
  deps: Pick<DaemonDeps, "paths">,
  handle: Handle,
  common: string | null = null,
): Promise<Readonly<Record<string, string>>> {
  const directory = join(deps.paths.dataDir("mgr", handle), "python");
  await mkdir(directory, { recursive: true, mode: 0o755 });
  for (const [name, source] of Object.entries(modules)) {
    await installFile(join(import.meta.dirname, source), join(directory, name));
  }
  return { ...pythonFinds(directory, common), MICROCEPH_CONF_DIR: deps.paths.conf };
}
