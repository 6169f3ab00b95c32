import { mkdirSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { readManifest, runtimesDirectory } from "#process/runtime.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";

/**
 * Build the Ceph runtime, and return a value for MICROCEPH_LAB_DAEMON: a script that mounts the runtime at its prefix
 * in a lab host, and starts this checkout's daemon as the Debian package would.
 */
export async function packagedDaemon(): Promise<string> {
  const build = join(checkout, "scripts/package/runtime/build.ts");
  const tree = (await run(process.execPath, [build], { deadlineMs: 590_000 })).trim();
  const prefix = readManifest(tree)?.prefix;
  const directory = join(checkout, "dist/packaged-daemon");
  mkdirSync(join(directory, runtimesDirectory), { recursive: true });
  // The overlay adds a mount point without changing the machine's /opt, which may hold the checkout.
  const script = `#!/bin/sh
set -e
if ! mountpoint -q '${prefix}'; then
  mount -t overlay -o 'lowerdir=${directory}/opt:/opt' overlay /opt
  mount -t tmpfs tmpfs ${runtimesDirectory}
  mkdir '${prefix}'
  mount --bind '${tree}' '${prefix}'
fi
MICROCEPH_PACKAGED_RUNTIME='${prefix}' exec '${checkout}/bin/microcephd' "$@"
`;
  writeFileSync(join(directory, "microcephd"), script, { mode: 0o755 });
  return join(directory, "microcephd");
}
