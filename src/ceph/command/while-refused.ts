import { retryWhile } from "#process/wait-until.ts";
import { isRefusal } from "./arguments.ts";

/** The errors with which a manager refuses the commands of a module that was just enabled and is not loaded yet. */
const unloaded = ["EINVAL", "ENOTSUP", "EOPNOTSUPP", "ETIMEDOUT", "EIO"];
/** How long a manager may take to load a module. */
const loadMs = 90_000;

/** Whether a manager may have refused a command because its module is disabled, or is still loading. */
export function isModuleUnloaded(error: unknown): boolean {
  return unloaded.some((errno) => isRefusal(error, errno));
}

/** Runs a command of a module that was just enabled, and retries while the module is loading. */
export function whileLoading<T>(act: () => Promise<T>, signal: AbortSignal): Promise<T> {
  return retryWhile(isModuleUnloaded, act, { deadlineMs: loadMs, intervalMs: 1_000, signal });
}

/**
 * Retries a command while Ceph refuses it with one of these errnos. Throws the last refusal after the deadline,
 * and any other error at once.
 */
export function whileRefused<T>(
  errnos: readonly string[],
  act: () => Promise<T>,
  wait: {
    readonly deadlineMs: number;
    readonly intervalMs: number;
    readonly signal?: AbortSignal | undefined;
  },
): Promise<T> {
  return retryWhile((error) => errnos.some((errno) => isRefusal(error, errno)), act, wait);
}
