// Packages with our real scripts and units, but with a shell script as their daemon. They install within a second.
import { execFileSync } from "node:child_process";
import { mkdirSync, mkdtempSync, readFileSync, symlinkSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import { checkout } from "#scripts/lab/layout.ts";

const lib = "usr/lib/microceph-mesh";
const ours = (name: string): string => readFileSync(join(checkout, "packaging/deb", name), "utf8");

/** Builds a package below `work`, and returns its path. A content that begins with `-> ` is a link's target. */
export function buildPackage(
  work: string,
  control: string,
  files: Readonly<Record<string, string>> = {},
): string {
  const tree = mkdtempSync(join(work, "package-"));
  const all = {
    ...files,
    "DEBIAN/control": `${control}\nArchitecture: all\nMaintainer: a\nDescription: b\n`,
  };
  for (const [path, content] of Object.entries(all)) {
    mkdirSync(dirname(join(tree, path)), { recursive: true, mode: 0o755 });
    if (content.startsWith("-> ")) symlinkSync(content.slice(3), join(tree, path));
    else writeFileSync(join(tree, path), content, { mode: content.startsWith("#!") ? 0o755 : 0o644 });
  }
  execFileSync("chmod", ["755", tree]);
  execFileSync("dpkg-deb", ["-Znone", "--build", tree, `${tree}.deb`]);
  return `${tree}.deb`;
}

export interface SmallPackage {
  /** Shell commands that the daemon runs when it starts. They may set `build` and `problem` for its reports. */
  readonly atStart?: string;
  readonly control?: string;
  readonly files?: Readonly<Record<string, string>>;
}

/** The maintainer scripts run `/hook SCRIPT VERSION` if that file exists, so that a test can interrupt dpkg. */
export function smallPackage(work: string, version: string, options: SmallPackage = {}): string {
  const hook = (script: string): string =>
    `#!/bin/sh\n! [ -e /hook ] || sh /hook ${script} ${version} || exit\n`;
  const daemon = `#!/bin/sh
build=${version} problem=
cd /var/lib/microceph
[ -e host-task/trial ] || ln -sfn "$(readlink /${lib}/runtime)" runtime
${options.atStart ?? ""}
while sleep 0.3; do
  printf 'pid=%s\\nbuild=%s\\nproblem=%s\\n' $$ "$build" "$problem" >report && mv report host-task/ 2>/dev/null
done
`;
  const scripts = ["host-task", "repack", "microceph-host-task.service", "microcephd.default"];
  const conffiles = ["etc/changed.conf", "etc/unchanged.conf", "etc/deleted.conf"];
  const control = `Package: microceph-mesh\nVersion: ${version}\nInstalled-Size: 20000${options.control ?? ""}`;
  return buildPackage(work, control, {
    ...Object.fromEntries(scripts.map((name) => [`${lib}/${name}`, ours(name)])),
    ...Object.fromEntries(conffiles.map((path) => [path, `${version}\n`])),
    "DEBIAN/conffiles": conffiles.map((path) => `/${path}\n`).join(""),
    "DEBIAN/preinst": hook("preinst"),
    "DEBIAN/postinst": hook("postinst") + ours("postinst"),
    "DEBIAN/prerm": ours("prerm"),
    "DEBIAN/postrm": hook("postrm") + ours("postrm"),
    "usr/lib/systemd/system/microcephd.service": ours("microcephd.service"),
    [`${lib}/bin/microcephd`]: daemon,
    "usr/bin/microceph": "#!/bin/sh\n",
    [`${lib}/runtime`]: `-> /opt/microceph/20-${version}`,
    [`opt/microceph/packaged/only in ${version}`]: version.padEnd(20_000_000, "x"),
    ...options.files,
  });
}
