import { realpath } from "node:fs/promises";
import { dirname } from "node:path";
import { z } from "zod";
import type { Account } from "./runner.ts";

const names = z.array(z.string());

/** An `Account` as spec.json stores it. */
export const accountSchema = z.object({
  /** A system user whose primary group has no other members. */
  user: z.string(),
  /** The daemon's directory. The daemon can only read it, unless `store` is set. */
  home: z.string(),
  /** If set, the daemon may write to `home`, and to the block devices that root's symbolic links in `home` point to. */
  store: z.object({ rootFiles: names, sharedFiles: names }).nullable(),
  /** Files outside `home` that the user must be able to read. */
  reads: names,
  /** Directories that are created with this owner (`USER:GROUP`) and octal mode. Only root may write to their parents. */
  directories: z.array(z.object({ path: z.string(), owner: z.string(), mode: z.string() })),
  /** Files that are given to the user, and created with this octal mode. Only root may write to their directories. */
  logs: z.array(z.object({ path: z.string(), mode: z.string() })),
  /** Files, such as sockets, that an earlier run as root may have left behind and that the user could not replace. */
  staleFiles: names,
  /** A file that holds the program's PID while it runs. Root writes it, so the user cannot change it. */
  pidFile: z.string().nullable().default(null),
  /** A symbolic link to the program's socket that exists while the program runs. `$pid` stands for its PID. */
  socketLink: z.object({ path: z.string(), target: z.string() }).nullable().default(null),
  /** The Linux capabilities that the daemon keeps, named as in setpriv(1), such as `net_bind_service`. */
  capabilities: names,
  /**
   * Further arguments and environment variables. The program gets them only if it really runs as `user`, and not if it
   * has to run as root.
   */
  args: names,
  env: z.record(z.string(), z.string()),
});

/** The variables from which drop-privileges.sh reads an account. Lists have one item per line. */
export function accountVariables(account: Account): Readonly<Record<string, string>> {
  const lines = (items: readonly string[] = []): string => items.join("\n");
  return {
    user: account.user,
    home: account.home,
    writable: account.store === null ? "" : "yes",
    root_files: lines(account.store?.rootFiles),
    shared_files: lines(account.store?.sharedFiles),
    reads: lines(account.reads),
    directories: lines(account.directories.map(({ mode, owner, path }) => `${mode} ${owner} ${path}`)),
    logs: lines(account.logs.map(({ mode, path }) => `${mode} ${path}`)),
    stale_files: lines(account.staleFiles),
    pid_file: account.pidFile ?? "",
    link_path: account.socketLink?.path ?? "",
    link_target: account.socketLink?.target ?? "",
    capabilities: lines(account.capabilities),
    extra_args: lines(account.args),
    extra_env: lines(Object.entries(account.env).map(([name, value]) => `${name}=${value}`)),
  };
}

/** The real paths of the existing directories that a unit writes to. Any of them may be a link to another disk. */
export async function writableDirectories(account: Account, supervisors: string): Promise<string[]> {
  const paths = [
    dirname(supervisors),
    supervisors,
    account.home,
    ...account.directories.flatMap(({ path }) => [dirname(path), path]),
    ...account.logs.map(({ path }) => dirname(path)),
  ];
  const real = await Promise.all(paths.map((path) => realpath(path).catch(() => null)));
  const existing = [...new Set(real.filter((path) => path !== null))];
  // Omit a directory that lies inside another one. systemd bind-mounts each of these paths, and a nested mount point
  // could make a rename fail.
  return existing.filter((path) => !existing.some((parent) => path.startsWith(`${parent}/`)));
}
