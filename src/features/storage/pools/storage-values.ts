// The values of `--class` and `--erasure`. Both the CLI and the daemon's schemas check them.
export const deviceClasses = ["hdd", "ssd", "nvme"] as const;

/** Ceph's ISA plugin supports at most four parity shards with the technique that the optimizations require. */
export const erasurePattern = /^(?:auto|(?:[2-9]|1[0-2])\+[1-4])$/;
export const erasureRule = "use auto, or K+M with K from 2 to 12 and M from 1 to 4, for example 2+2";

/** Whether a request has `--class` or `--erasure`. */
export function hasStorageOptions(request: {
  readonly class?: unknown;
  readonly erasure?: unknown;
}): boolean {
  return (request.class ?? request.erasure) !== undefined;
}
