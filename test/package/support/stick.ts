// The USB stick under test. MICROCEPH_TRIAL_STICK names an image that has already been built.
import { globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { open } from "node:fs/promises";
import { join } from "node:path";
import { checkout } from "#scripts/lab/layout.ts";
import { run } from "#scripts/lab/run.ts";
import { builtPackage } from "./stock-tree.ts";
import { type Disk, tool, UefiMachine } from "./uefi-machine.ts";

export const timeout = 3_600_000;

export async function builtStick(): Promise<string> {
  await run("sh", [join(checkout, "scripts/vm/uefi.sh")], { deadlineMs: timeout });
  if (process.env.MICROCEPH_TRIAL_STICK) return process.env.MICROCEPH_TRIAL_STICK;
  const build = [join(checkout, "scripts/package-stick.ts"), "--package", builtPackage()];
  await run(process.execPath, build, { deadlineMs: timeout });
  return globSync(join(checkout, "dist/packages/microceph-stick_*.img"))[0] ?? "";
}

/** The setup link that the installer has stored on a stick. */
export async function linkOn(stick: Disk, name: string): Promise<string> {
  const page = await tool("bin/mtype", ["-i", `${stick.file}@@1M`, `::${name}.html`]);
  return /href="(.+?)"/.exec(page)?.[1] ?? "";
}

/** A directory for one machine, with a stick on which the owner has saved a public key with Notepad. */
export async function prepare(image: string, directory: string) {
  mkdirSync(directory);
  const stick: Disk = { file: join(directory, "stick.img"), bus: "usb" };
  await run("cp", [image, stick.file], { deadlineMs: timeout });
  await tool("bin/ssh-keygen", ["-q", "-t", "ed25519", "-N", "", "-f", join(directory, "id")]);
  const saved = join(directory, "My key.pub.txt");
  writeFileSync(saved, `\ufeff${readFileSync(join(directory, "id.pub"), "utf8").trim()}\r\n`, "utf16le");
  await tool("bin/mcopy", ["-i", `${stick.file}@@1M`, saved, "::"]);
  const disk = async (serial: string, bus: Disk["bus"], gb: number, contents: [number, Buffer][] = []) => {
    const file = join(directory, `${serial}.img`);
    await using handle = await open(file, "w");
    await handle.truncate(gb * 1e9);
    for (const [offset, bytes] of contents) await handle.write(bytes, 0, bytes.length, offset);
    return { file, bus };
  };
  return { directory, stick, disk, start: (...disks: Disk[]) => UefiMachine.start(directory, disks) };
}
