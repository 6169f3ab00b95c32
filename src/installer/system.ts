import { mkdir } from "node:fs/promises";
import { execa } from "execa";

/** Runs one of Debian's programs, and returns its output. No deadline applies, because a slow disk is not a fault. */
export async function run(program: string, args: readonly string[], input = ""): Promise<string> {
  return (await execa(program, args, { input })).stdout;
}

/** Waits for udev to create the files of new devices. A hung disk, for which udev never finishes, must not stop the work. */
export async function settleDevices(): Promise<void> {
  await execa("udevadm", ["settle", "--timeout=60"], { reject: false });
}

export interface Mounted extends AsyncDisposable {
  readonly path: string;
}

export async function mount(source: string, path: string, ...options: readonly string[]): Promise<Mounted> {
  await mkdir(path, { recursive: true });
  await run("mount", [...options, source, path]);
  return { path, [Symbol.asyncDispose]: async () => void (await run("umount", [path])) };
}
