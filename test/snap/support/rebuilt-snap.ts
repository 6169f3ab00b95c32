import { execFileSync } from "node:child_process";
import { realpathSync, renameSync, rmSync } from "node:fs";
import { join } from "node:path";
import { packTools, runPackTool } from "#scripts/package/snap/pack.ts";
import { renameRuntime } from "#test/package/support/rebuilt-package.ts";
import { builtSnap, snapWork } from "./built-snap.ts";

/** Pack the snap again with the same Ceph version in another runtime, as a rebuild after a fix in a library would. */
export async function packRebuiltSnap(target: string): Promise<void> {
  const tree = join(snapWork, "rebuilt");
  rmSync(tree, { recursive: true, force: true });
  const copy = 'mount -t squashfs -o loop,ro "$0" /mnt && cp -a /mnt "$1"';
  execFileSync("unshare", ["--mount", "sh", "-c", copy, builtSnap(), tree]);
  const runtime = realpathSync(join(tree, "usr/lib/microceph-mesh/runtime"));
  renameSync(runtime, join(tree, await renameRuntime(tree, runtime)));
  // `snap pack` takes minutes, because it compresses as well as lzo can.
  const quickly = ["-noappend", "-no-progress", "-no-fragments", "-comp", "lzo", "-Xalgorithm", "lzo1x_1"];
  runPackTool(packTools(join(snapWork, "tools")), "mksquashfs", [tree, target, ...quickly]);
  rmSync(tree, { recursive: true });
}
