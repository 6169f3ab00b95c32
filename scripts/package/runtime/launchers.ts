import { existsSync, globSync, mkdirSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { basename, dirname, join } from "node:path";
import { fusePrograms, hostTools, runtimePrograms } from "./contents.ts";
import { sambaHelpersLink } from "./relocate.ts";
import { loaderIn } from "./tools.ts";

/**
 * Write `bin` and `host-tools`, whose scripts start each program with the runtime's own plugins and Python.
 * With `bin`, `lib` and `share`, the runtime has the same layout as /usr.
 */
export function writeLaunchers(tree: string, prefix: string): void {
  const libraries = dirname(loaderIn(tree));
  for (const name of ["lib", "share"]) symlinkSync(`usr/${name}`, join(tree, name));
  linkCephPlugins(tree, libraries);
  const common = [
    `CEPH_LIB=${prefix}/ceph-plugins`,
    `OPENSSL_MODULES=${prefix}/${libraries}/ossl-modules`,
    `OPENSSL_CONF="\${OPENSSL_CONF:-${prefix}/etc/ssl/openssl.cnf}"`,
  ];
  const python = [`PYTHONHOME=${prefix}/usr`, "PYTHONNOUSERSITE=1", "PYTHONDONTWRITEBYTECODE=1"];
  // The manager starts `python3` from the PATH for its cryptography (ceph/cryptotools/remote.py).
  const manager = [...python, `PATH="${prefix}/python:$PATH"`];
  mkdirSync(join(tree, "python"));
  symlinkSync("../usr/bin/python3", join(tree, "python/python3"));
  // OSDs and monitors read SMART data with `sudo smartctl`. This `sudo` only runs its arguments, so it succeeds for a
  // daemon that runs as root, as in the snap. An unprivileged daemon gets smartctl's error and never calls the host's sudo.
  const diskOwner = [`PATH="${prefix}/as-root:$PATH"`];
  mkdirSync(join(tree, "as-root"));
  writeFileSync(join(tree, "as-root/sudo"), '#!/bin/sh\nexec "$@"\n', { mode: 0o755 });
  const specific: Readonly<Record<string, readonly string[]>> = {
    "ceph-mgr": manager,
    "ceph-mon": diskOwner,
    "ceph-osd": diskOwner,
  };

  const hasFuse = existsSync(join(tree, "usr/bin/ceph-fuse"));
  const bin = runtimePrograms.filter((name) => hasFuse || !fusePrograms.includes(name));
  for (const [directory, names] of Object.entries({ bin, "host-tools": hostTools })) {
    mkdirSync(join(tree, directory));
    for (const name of names) {
      const program = programPath(tree, name);
      const isPython = /^#!.*python/.test(readFileSync(join(tree, program)).toString("latin1", 0, 80));
      const variables = [...common, ...(specific[name] ?? (isPython ? python : []))];
      const interpreter = isPython ? `${prefix}/usr/bin/python3 ` : "";
      const lines = [
        "#!/bin/sh",
        ...variables.map((variable) => `export ${variable}`),
        ...(name === "smbd" ? [linkSambaHelpers(prefix)] : []),
        `exec ${interpreter}${prefix}/${program} "$@"`,
      ];
      writeFileSync(join(tree, directory, name), `${lines.join("\n")}\n`, { mode: 0o755 });
    }
  }
}

/** Only the server itself moves the link, because `smbd --version` may come from a runtime that is not active yet. */
function linkSambaHelpers(prefix: string): string {
  return `[ "$1" != --foreground ] || ln -sfT ${prefix}/usr/libexec/samba ${sambaHelpersLink}`;
}

function programPath(tree: string, name: string): string {
  const path = [`usr/bin/${name}`, `usr/sbin/${name}`].find((one) => existsSync(join(tree, one)));
  if (path === undefined) throw new Error(`No package of the runtime contains the program ${name}`);
  return path;
}

/** CEPH_LIB sets `plugin_dir`, `erasure_code_dir` and `osd_class_dir` to one directory (md_config_t::parse_env). */
function linkCephPlugins(tree: string, libraries: string): void {
  mkdirSync(join(tree, "ceph-plugins"));
  const patterns = ["ceph/*", "ceph/erasure-code/*", "ceph/extblkdev/*", "rados-classes/*"];
  for (const path of globSync(
    patterns.map((pattern) => `${libraries}/${pattern}`),
    { cwd: tree },
  )) {
    symlinkSync(`../${path}`, join(tree, "ceph-plugins", basename(path)));
  }
}
