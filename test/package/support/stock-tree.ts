import {
  cpSync,
  existsSync,
  globSync,
  mkdirSync,
  renameSync,
  rmSync,
  statSync,
  writeFileSync,
} from "node:fs";
import { join } from "node:path";
import { mirrorOf } from "#scripts/debian/debian.ts";
import { checkout } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import { runtimeCache } from "#scripts/package/runtime/build.ts";
import type { ReleasedCommit } from "#test/lab/support/released.ts";

const slow = { deadlineMs: 15 * 60_000 };
const cache = process.env.MICROCEPH_LAB_TREES ?? "/var/cache/microceph-lab";

/** The package under test: MICROCEPH_TRIAL_DEB, or the newest one in dist/packages. */
export function builtPackage(): string {
  const named = process.env.MICROCEPH_TRIAL_DEB;
  if (named !== undefined) return named;
  const found = globSync(join(checkout, "dist/packages/microceph-mesh_*_amd64.deb"));
  const newest = found.sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs)[0];
  if (newest === undefined) throw new Error("dist/packages contains no package. Run: npm run package");
  return newest;
}

/** The Debian package of a released commit. That of d72783f uses the distribution's Ceph. */
export async function releasedPackage(commit: ReleasedCommit): Promise<string> {
  const clone = join(checkout, "dist/released-package", commit);
  const find = () => globSync(join(clone, "dist/packages/*.deb"))[0];
  if (!existsSync(join(clone, "dist/packages/SHA256SUMS"))) {
    rmSync(clone, { recursive: true, force: true });
    await run("git", ["clone", "--quiet", "--no-checkout", checkout, clone], slow);
    await run("git", ["-C", clone, "checkout", "--quiet", commit], slow);
    await run("sh", [join(import.meta.dirname, "released-node-modules.sh"), clone, process.execPath], slow);
    // The release mostly needs the same Debian packages as the checkout, and often the same runtime.
    await run(
      "env",
      [`MICROCEPH_RUNTIME_CACHE=${runtimeCache(checkout)}`, "sh", join(clone, "scripts/package.sh")],
      slow,
    );
  }
  return find() ?? "";
}

/**
 * A minimal installation of a Debian release with systemd. The machines have no route to Debian's archive, so apt's
 * cache in the tree already holds what `wanted` (package names, or paths of .deb files) depends on.
 */
export async function stockTree(suite: string, wanted: readonly string[]): Promise<string> {
  const tree = join(cache, `stock-${suite}`);
  if (!existsSync(tree)) {
    const work = `${tree}.new`;
    await run("rm", ["-rf", "--one-file-system", work], slow);
    mkdirSync(work, { recursive: true });
    const include = "--include=systemd,systemd-sysv,dbus,iproute2,procps";
    const debootstrap = ["debootstrap", "--variant=minbase", include, suite, work, mirrorOf(suite)];
    // The mount namespace takes with it whatever debootstrap leaves mounted.
    await run("unshare", ["--mount", ...debootstrap, "/usr/share/debootstrap/scripts/sid"], slow);
    writeFileSync(join(work, "etc/machine-id"), "");
    renameSync(work, tree);
  }
  const apt = (...args: string[]) => run("chroot", [tree, "apt-get", "-qq", "-y", ...args], slow);
  await apt("update");
  for (const one of wanted) {
    if (one.endsWith(".deb")) cpSync(one, join(tree, "tmp/wanted.deb"));
    await apt("install", "--download-only", one.endsWith(".deb") ? "/tmp/wanted.deb" : one);
    rmSync(join(tree, "tmp/wanted.deb"), { force: true });
  }
  return tree;
}
