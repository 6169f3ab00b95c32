import { readdir, readFile, rm, writeFile } from "node:fs/promises";
import { join } from "node:path";
import { listBlockDevices } from "#ceph/disks/inventory.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import { savedText } from "#files/saved-text.ts";
import { defaultPagePort, setupLink } from "#state/setup-link.ts";
import type { Identity } from "./new-system.ts";
import { mount, run, settleDevices } from "./system.ts";

export interface Stick {
  /** The kernel's name of the disk. */
  readonly name: string;
  /** The path of the owner's partition. */
  readonly files: string;
  readonly sshKeys: readonly string[];
}

/** Finds the disk from which the installer runs, and reads what the owner has put on its first partition. */
export async function readStick(): Promise<Stick> {
  await settleDevices();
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
  const ids = (await run("lsblk", ["--nodeps", "--noheadings", "--raw", "--output", "PTUUID"])).split("\n");
  const ownId = await run("lsblk", ["--noheadings", "--raw", "--output", "PTUUID", data.path]);
  if (ids.filter((id) => id !== "" && id === ownId).length > 1)
    throw new MicrocephError("USAGE", "two sticks are connected; remove one, and restart the machine");
  await using files = await mount(data.path, "/run/stick", "-t", "vfat", "-o", "ro");
  return { name, files: data.path, sshKeys: await sshKeysIn(files.path) };
}

/** Adds the file that opens a machine's setup link. Every system opens an HTML file in its browser. Throws DISK_FAULTY. */
export async function saveLink(stick: Stick, { name, setupSecret }: Identity): Promise<void> {
  const link = setupLink(`${name}.local:${defaultPagePort}`, setupSecret);
  const page = [
    `<!doctype html><html lang="en"><meta charset="utf-8"><title>${name}</title>`,
    `<p>When the machine ${name} is running, open <a href="${link}">${link}</a></p>`,
    "<p>The browser warns about the machine's own certificate. Choose to continue.</p>",
  ];
  await changeFiles(stick, (directory) =>
    writeFile(join(directory, `${name}.html`), page.join("\n"), { flush: true }),
  );
}

/** Throws DISK_FAULTY if the stick is locked or full. */
export function proveWritable(stick: Stick): Promise<void> {
  return changeFiles(stick, async (directory) => {
    const file = join(directory, "microceph.tmp");
    await writeFile(file, "test", { flush: true });
    await rm(file);
  });
}

async function changeFiles(stick: Stick, change: (directory: string) => Promise<void>): Promise<void> {
  try {
    await using files = await mount(stick.files, "/run/stick", "-t", "vfat", "--read-write");
    await change(files.path);
  } catch (cause) {
    const message =
      "the stick cannot store the machine's link; unlock the stick, delete files from it, or use another one";
    throw new MicrocephError("DISK_FAULTY", message, { cause });
  }
}

/** The public keys in a directory's `*.pub` and `authorized_keys` files. Throws USAGE for a line that is not a key. */
async function sshKeysIn(directory: string): Promise<string[]> {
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
