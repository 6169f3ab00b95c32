import { existsSync, mkdirSync, readdirSync, renameSync, rmSync } from "node:fs";
import { dirname, join } from "node:path";
import { Apt } from "../../debian/apt.ts";
import { Downloads } from "../../debian/downloads.ts";
import { run } from "../run.ts";

/** Of snapd only the client, and what it calls, unpacked and not installed. */
const toolPackages: readonly string[] = ["snapd", "squashfs-tools", "liblzo2-2"];

/** Provides `snap` and `mksquashfs` in `folder`. They run on this machine, so they are of its own distribution. */
export function packTools(folder: string): string {
  if (existsSync(join(folder, "usr/bin/snap")) && existsSync(join(folder, "usr/bin/mksquashfs")))
    return folder;
  const work = `${folder}.new`;
  rmSync(work, { recursive: true, force: true });
  const named = new RegExp(`^(?:${toolPackages.join("|")})_`);
  const apt = new Apt(`${folder}-archive`, "machine");
  const downloads = new Downloads(`${folder}-archive/debs`);
  for (const complaint of apt.update()) console.error(complaint);
  const files = apt.closure(toolPackages)?.filter(({ file }) => named.test(file));
  if (files === undefined || downloads.fetch(files).length > 0) {
    throw new Error(`Cannot download ${toolPackages.join(", ")}: ${apt.lastFailure}${downloads.lastFailure}`);
  }
  downloads.unpack(files, work);
  rmSync(folder, { recursive: true, force: true });
  renameSync(work, folder);
  return folder;
}

/** Run `snap` or `mksquashfs` from the directory that `packTools` returned. */
export function runPackTool(tools: string, program: "snap" | "mksquashfs", args: readonly string[]): void {
  const libraries = ["usr/lib", "lib"].flatMap((lib) => {
    const folder = join(tools, lib);
    if (!existsSync(folder)) return [];
    return readdirSync(folder)
      .filter((name) => name.includes("-linux-gnu"))
      .map((name) => join(folder, name));
  });
  run(join(tools, "usr/bin", program), args, {
    PATH: `${join(tools, "usr/bin")}:${process.env.PATH ?? ""}`,
    LD_LIBRARY_PATH: libraries.join(":"),
  });
}

/** `snap pack`: what snapd itself would refuse of the tree is refused here. The image is owned by root. */
export function packSnap(tools: string, tree: string, target: string): void {
  mkdirSync(dirname(target), { recursive: true });
  // Programs start much faster from lzo than from xz, the only other compression that snapd accepts.
  runPackTool(tools, "snap", ["pack", "--compression=lzo", `--filename=${target}.new`, tree]);
  renameSync(`${target}.new`, target);
}
