import { lstat, mkdir, readdir, readlink, rm, symlink } from "node:fs/promises";
import { basename, join } from "node:path";
import { exists } from "#files/exists.ts";
import { ifPresent, ignoring, listIfPresent } from "#files/if-present.ts";
import type { Handle } from "#ids/ids.ts";
import { runtimeFor, systemRuntime } from "#process/runtime.ts";
import type { CephPaths } from "../config/ceph-paths.ts";
import { installFile } from "../daemons/install-file.ts";

/** The directory of Ceph's own manager modules in the manager's runtime. */
export function cephsModules(): string {
  return join(runtimeFor("mgr"), "share/ceph/mgr");
}

/**
 * Our Python files, by package. Each key within a package is the installed file name, and each value is our source
 * file. A package without a module.py is a wrapper around Ceph's package of the same name.
 */
const ours = {
  orchestrator: { "__init__.py": "orch-select.py" },
  nfs: { "__init__.py": "orch-nfs-select.py" },
  dashboard: { "__init__.py": "orch-dashboard.py" },
  microceph: {
    ...{ "__init__.py": "orch-package.py", "module.py": "orch-module.py" },
    ...{ "backend.py": "orch-backend.py", "changes.py": "orch-changes.py", "client.py": "orch-client.py" },
    ...{ "nfs.py": "orch-nfs.py", "removal.py": "orch-removal.py" },
  },
} as const;

export interface ManagerModules {
  readonly args: readonly string[];
  readonly env: Readonly<Record<string, string>>;
  /** The directory of the Python code that Ceph's modules share; null if the manager's default path applies. */
  readonly common: string | null;
}

/**
 * Builds one directory with Ceph's modules and ours, because a manager loads modules from only one directory.
 * Idempotent. If Ceph's modules are not found, the manager keeps its default path.
 */
export async function prepareManagerModules(
  paths: Pick<CephPaths, "dataDir" | "state">,
  handle: Handle,
  system = cephsModules(),
): Promise<ManagerModules> {
  const names = await modulesIn(system);
  if (!names.includes("orchestrator")) return { args: [], env: {}, common: null };
  // Each runtime (Ceph installation) gets its own module directory, because a running manager keeps importing from the
  // directory that it started with.
  const runtime = runtimeFor("mgr");
  const suffix = runtime === systemRuntime ? "" : `-${basename(runtime)}`;
  const directory = join(paths.dataDir("mgr", handle), `modules${suffix}`);
  await mkdir(directory, { recursive: true, mode: 0o755 });
  const links = names.filter((name) => !(name in ours));
  for (const name of await readdir(directory)) {
    if (!links.includes(name) && !(name in ours)) await rm(join(directory, name), { recursive: true });
  }
  await Promise.all(links.map((name) => link(join(directory, name), join(system, name))));
  for (const [name, files] of Object.entries(ours)) {
    const wraps = !("module.py" in files);
    // An earlier version created this package's directory as a link to Ceph's own directory. The link is removed, so
    // that our files are not written into Ceph's directory.
    if ((await ifPresent(lstat(join(directory, name))))?.isSymbolicLink()) await rm(join(directory, name));
    if (wraps && !names.includes(name)) continue;
    await mkdir(join(directory, name), { recursive: true, mode: 0o755 });
    for (const [file, source] of Object.entries(files)) {
      await installFile(join(import.meta.dirname, source), join(directory, name, file));
    }
    if (!wraps) continue;
    // Link the other files of Ceph's package into our wrapper package's directory. An earlier version made this
    // directory a link to Ceph's package. A manager that was started by that version may still be running, and still
    // reads the package's files from this path.
    for (const entry of await readdir(join(system, name))) {
      const isOurs = entry in files || entry === "__pycache__";
      if (!isOurs) await link(join(directory, name, entry), join(system, name, entry));
    }
  }
  return {
    args: [`--mgr-module-path=${directory}`],
    env: { MICROCEPH_CONTROL_SOCKET: join(paths.state, "control.socket") },
    common: system,
  };
}

/** The names of the subdirectories that a manager loads as modules. */
async function modulesIn(directory: string): Promise<string[]> {
  const names = await listIfPresent(directory);
  const found = await Promise.all(
    names.map(async (name) =>
      (await exists(join(directory, name, "module.py")).catch(ignoring("EACCES"))) ? [name] : [],
    ),
  );
  return found.flat().sort();
}

async function link(path: string, target: string): Promise<void> {
  if ((await readlink(path).catch(() => null)) === target) return;
  if (await lstat(path).catch(() => null)) await rm(path, { recursive: true });
  await symlink(target, path);
}
