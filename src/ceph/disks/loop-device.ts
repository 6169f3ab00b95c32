import { readFile } from "node:fs/promises";
import { basename, join } from "node:path";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { runProgram } from "#process/run-program.ts";
import { type DiskRoots, listBlockDevices } from "./inventory.ts";

const programMs = 30_000;

/**
 * Attaches a backing file to a loop device, which is needed after every reboot, and returns the device's path. If the
 * file is already attached, that device is returned. Otherwise the device at `path` is used if it is free, or else any
 * free device. Throws PROGRAM_FAILED.
 */
export async function attachLoop(
  { path, file }: { readonly path: string; readonly file: string },
  deps: { readonly roots: DiskRoots; readonly run: typeof runProgram },
): Promise<string> {
  const { roots, run } = deps;
  const behind = async (device: string): Promise<string> => {
    const text = await readFile(join(roots.sys, basename(device), "loop/backing_file"), "utf8").catch(
      () => "",
    );
    return text.trim();
  };
  const present = await behind(path);
  if (present === file) return path;
  const other = (await listBlockDevices(roots)).find(({ backingFile }) => backingFile === file);
  if (other !== undefined) return other.stablePath;
  if (present === "") {
    const { exitCode } = await run("losetup", [path, file], { deadlineMs: programMs, okCodes: [0, 1] });
    // This can fail if another process has taken the device in the meantime.
    if (exitCode === 0) return path;
  }
  const { stdout } = await run("losetup", ["--find", "--show", file], { deadlineMs: programMs });
  if (!/^\/dev\/loop[0-9]+$/.test(stdout.trim())) {
    throw new MicrocephError("PROGRAM_FAILED", `losetup did not report a loop device for ${file}`);
  }
  return stdout.trim();
}
