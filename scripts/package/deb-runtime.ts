import { cpSync, existsSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { runtimesDirectory } from "#process/runtime.ts";
import type { Runtime } from "./runtime/build.ts";
import { userTools } from "./runtime/contents.ts";

const lib = "usr/lib/microceph-mesh";

/** Add the Ceph runtime, and the files that connect it to the host, to the tree of a Debian package. */
export function addRuntime(checkout: string, tree: string, runtime: Runtime): void {
  const place = (path: string): string => {
    mkdirSync(dirname(join(tree, path)), { recursive: true });
    return join(tree, path);
  };
  const copy = (name: string, path: string, mode = 0o644): void =>
    writeFileSync(place(path), readFileSync(join(checkout, "packaging/deb", name)), { mode });

  cpSync(runtime.tree, place(join(runtimesDirectory, "packaged")), {
    recursive: true,
    verbatimSymlinks: true,
  });
  symlinkSync(runtime.manifest.prefix, place(join(lib, "runtime")));
  const tools = userTools.filter((name) => existsSync(join(runtime.tree, "bin", name)));
  writeFileSync(place(join(lib, "tools")), `${tools.join("\n")}\n`);
  copy("install-runtime", join(lib, "install-runtime"), 0o755);
  copy("ceph-tool", join(lib, "bin/ceph-tool"), 0o755);
  // mount(8) searches /sbin and then /sbin/fs.d, so this does not conflict with the helper in Debian's ceph-common.
  symlinkSync(`/${lib}/bin/ceph-tool`, place("usr/sbin/fs.d/mount.ceph"));
  // Debian's Incus has no /usr/local/bin on its PATH. It searches /usr/sbin before /usr/bin, where ceph-common's tools are.
  for (const tool of ["ceph", "rbd", "radosgw-admin"]) {
    symlinkSync(`/${lib}/bin/ceph-tool`, place(`usr/sbin/${tool}`));
  }
  copy("rbd.rules", "usr/lib/udev/rules.d/50-microceph-mesh-rbd.rules");
  copy("sysctl.conf", "usr/lib/sysctl.d/30-microceph-mesh.conf");
  for (const tool of ["ceph", "rados", "radosgw-admin", "rbd"]) {
    const completion = `${lib}/runtime/share/bash-completion/completions/${tool}`;
    symlinkSync(`/${completion}`, place(`usr/share/bash-completion/completions/${tool}.bash`));
  }
}
