import { readdir, readFile } from "node:fs/promises";
import { join } from "node:path";
import { listBlockDevices } from "#ceph/disks/inventory.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { savedText } from "#files/saved-text.ts";
import { mount, run } from "./system.ts";

export interface Stick {
  /** The kernel's name of the disk. */
  readonly name: string;
  readonly sshKeys: readonly string[];
}

/** Finds the disk from which the installer runs, and reads what the owner has put on its first partition. */
export async function readStick(): Promise<Stick> {
  const root = await run("findmnt", ["--noheadings", "--raw", "--output", "MAJ:MIN", "/"]);
  const devices = await listBlockDevices();
  const name = devices.find(({ device }) => device === root)?.partOf?.disk;
  const data = devices.find(({ partOf }) => partOf?.disk === name && partOf?.number === 1);
  if (name === undefined || data === undefined) {
    throw new MicrocephError(
      "NOT_FOUND",
      "the stick's partitions are missing; write the image to the stick again",
    );
  }
  await using files = await mount(data.path, "/run/stick", "-t", "vfat", "-o", "ro");
  return { name, sshKeys: await sshKeysIn(files.path) };
}

/** The public keys in a directory's `*.pub` and `authorized_keys` files. Throws USAGE for a line that is not a key. */
export async function sshKeysIn(directory: string): Promise<string[]> {
  // Notepad appends ".txt", and a Mac stores a file's attributes in a second file whose name begins with "._".
  const names = (await readdir(directory)).filter((name) =>
    /^(?:[^.].*\.pub|authorized_keys)(?:\.txt)?$/i.test(name),
  );
  const keys: string[] = [];
  for (const name of names.sort()) {
    const lines = savedText(await readFile(join(directory, name))).split(/[\r\n]+/);
    for (const key of lines.map((line) => line.trim()).filter((line) => /^[^#]/.test(line))) {
      await run("ssh-keygen", ["-l", "-f", "-"], key).catch((cause: unknown) => {
        const remedy = "correct or delete that file, which must have one key on each line";
        throw new MicrocephError("USAGE", `${name} on the stick is not a public SSH key; ${remedy}`, {
          cause,
        });
      });
      keys.push(key);
    }
  }
  return keys;
}
