import { execFileSync } from "node:child_process";
import {
  copyFileSync,
  existsSync,
  globSync,
  mkdirSync,
  readFileSync,
  rmSync,
  statSync,
  symlinkSync,
  writeFileSync,
} from "node:fs";
import { basename, join } from "node:path";
import { parse, stringify } from "yaml";
import { z } from "zod";
import { checkout } from "#scripts/lab/layout.ts";
import { baseStandIn } from "#scripts/package/snap/base.ts";
import { packSnap, packTools } from "#scripts/package/snap/pack.ts";

/** What `npm run package -- snap` keeps, and what the tests add to it. */
export const snapWork: string = join(checkout, "dist", "snap");

const meta = z.looseObject({
  version: z.string(),
  environment: z.record(z.string(), z.string()),
  layout: z.record(z.string(), z.record(z.string(), z.string())),
  apps: z.record(z.string(), z.looseObject({ command: z.string() })),
});

/** The image that is tested: MICROCEPH_TRIAL_SNAP, or the newest in dist/packages. */
export function builtSnap(): string {
  const named = process.env.MICROCEPH_TRIAL_SNAP;
  if (named !== undefined) return named;
  const found = globSync(join(checkout, "dist", "packages", "microceph_*.snap"));
  const newest = found.sort((a, b) => statSync(b).mtimeMs - statSync(a).mtimeMs)[0];
  if (newest === undefined) throw new Error("there is no snap in dist/packages: npm run package -- snap");
  return newest;
}

/** Stand-ins for the two snaps that snapd would otherwise download from the store: `snapd` and `core24`. */
export function standInSnaps(): string[] {
  const base = baseStandIn(snapWork);
  const directory = join(snapWork, `snaps-${basename(base)}`);
  const pack = (name: string, type: string, fill: (tree: string, tools: string) => void): string => {
    const target = join(directory, `${name}.snap`);
    if (existsSync(target)) return target;
    const tools = packTools(join(snapWork, "tools"));
    const tree = join(directory, name);
    rmSync(tree, { recursive: true, force: true });
    mkdirSync(join(tree, "meta"), { recursive: true });
    fill(tree, tools);
    const summary = "A stand-in for tests";
    const metadata = { name, version: "0", type, summary, description: summary };
    writeFileSync(join(tree, "meta", "snap.yaml"), stringify(metadata));
    packSnap(tools, tree, target);
    rmSync(tree, { recursive: true });
    return target;
  };
  return [
    pack("snapd", "snapd", (tree, tools) => {
      const paths = ["usr/lib/snapd", "usr/bin/snap", "etc/apparmor.d"];
      execFileSync("cp", ["-a", "--parents", ...paths, tree], { cwd: tools });
      // With AppArmor, snapd derives a profile for the snap's snap-confine from this file, under either name.
      const profile = join(tree, "etc/apparmor.d/usr.lib.snapd.snap-confine");
      copyFileSync(`${profile}.real`, profile);
    }),
    pack("core24", "base", (tree) => execFileSync("cp", ["-a", `${base}/.`, tree])),
  ];
}

/** A folder for view.sh, with the image mounted below; `close` takes the mount away. */
export function snapView(image: string, cephConfig: string): { readonly folder: string; close(): void } {
  // The lab takes a process for the daemon by such a name among its first words.
  const folder = join(snapWork, "microcephd-view");
  const mounted = join(folder, "image");
  const unmount = (): void => {
    execFileSync("sh", ["-c", 'while mountpoint -q "$1"; do umount "$1"; done', "sh", mounted]);
  };
  mkdirSync(mounted, { recursive: true });
  unmount();
  execFileSync("mount", ["-t", "squashfs", "-o", "loop,ro", image, mounted]);
  const { environment, layout, apps } = meta.parse(
    parse(readFileSync(join(mounted, "meta/snap.yaml"), "utf8")),
  );
  const variables: Readonly<Record<string, string>> = {
    SNAP: "/snap/microceph/x1",
    SNAP_NAME: "microceph",
    SNAP_INSTANCE_NAME: "microceph",
    SNAP_DATA: "/var/snap/microceph/x1",
    SNAP_COMMON: "/var/snap/microceph/common",
  };
  const expand = (text: string): string =>
    text.replace(/\$([A-Z_]+)/g, (_, name: string) => variables[name] ?? "");
  const lines = (entries: readonly (readonly [string, string])[], between: string): string =>
    entries.map(([left, right]) => `${left}${between}${expand(right)}\n`).join("");
  const put = (name: string, text: string): void => writeFileSync(join(folder, name), text);
  put("environment", lines(Object.entries({ ...variables, ...environment, LANG: "C.UTF-8" }), "="));
  put(
    "layout",
    lines(
      Object.entries(layout).map(([place, how]) => [place, Object.values(how).join()] as const),
      " ",
    ),
  );
  put(
    "apps",
    lines(
      [...Object.entries(apps).map(([app, { command }]) => [app, command] as const), ["sh", "/bin/sh"]],
      " ",
    ),
  );
  put("ceph-extra.conf", readFileSync(cephConfig, "utf8"));
  rmSync(join(folder, "base"), { force: true });
  symlinkSync(baseStandIn(snapWork), join(folder, "base"));
  execFileSync("cp", [join(import.meta.dirname, "snapctl"), join(folder, "snapctl")]);
  // The lab starts one program with the daemon's own arguments.
  const start = `#!/bin/sh\nexec "${join(import.meta.dirname, "view.sh")}" "${folder}" daemon "$@"\n`;
  writeFileSync(join(folder, "microcephd"), start, { mode: 0o755 });
  return { folder, close: unmount };
}

// For scripts/package/snap/pages.sh.
if (import.meta.main) process.stdout.write(standInSnaps().join("\n"));
