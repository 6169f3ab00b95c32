import { z } from "zod";
import type { Account } from "./runner.ts";

const names = z.array(z.string());

/** An `Account` as spec.json stores it. */
export const accountSchema: z.ZodType<Account> = z.object({
  user: z.string(),
  home: z.string(),
  store: z.object({ rootFiles: names, sharedFiles: names }).nullable(),
  reads: names,
  directories: z.array(z.object({ path: z.string(), owner: z.string(), mode: z.string() })),
  logs: z.array(z.object({ path: z.string(), mode: z.string() })),
  staleFiles: names,
  capabilities: names,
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
    capabilities: lines(account.capabilities),
    extra_args: lines(account.args),
    extra_env: lines(Object.entries(account.env).map(([name, value]) => `${name}=${value}`)),
  };
}
