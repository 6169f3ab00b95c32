import { expect } from "vitest";
import { awkwardNames, oldFilesScript } from "#test/lab/support/old-nas.ts";
import type { StockMachine } from "./stock-machines.ts";

export const password = "a good password";

/** The files of each directory that `OwnerFiles.writeFiles` stores. */
export const mixedFiles: readonly string[] = [
  "empty",
  "note.txt",
  "Grüße aus Köln.txt",
  "._orphan.jpg",
  "code/.__init__.py.Ab12Cd",
  "code/deep/small.bin",
  "video.bin",
  "sparse.img",
];

/** The files of the user `bob` in the share `family`, with checksums that are kept outside the cluster. */
export class OwnerFiles {
  /** The lines of `sha256sum` for each directory of the share. */
  readonly directories = new Map<string, readonly string[]>();
  readonly #client: StockMachine;
  readonly #server: string;

  /** The client needs smbclient. `server` is the address of the share. */
  constructor(client: StockMachine, server: string) {
    this.#client = client;
    this.#server = server;
  }

  /** Runs smbclient's commands, none of which may fail. */
  async smb(commands: string, user = "bob", share = "family"): Promise<string> {
    const output = await this.#client.ok(this.#smbLine(commands, user, share));
    expect(output).not.toContain("NT_STATUS_");
    return output;
  }

  /** Returns the sorted lines of `sha256sum` for a local directory of the client. */
  async checksums(directory: string): Promise<string[]> {
    const files = "find . -type f ! -name 'Import report*'";
    return (await this.#client.ok(`cd '${directory}' && ${files} -exec sha256sum {} +`))
      .trim()
      .split("\n")
      .sort();
  }

  /** Stores a directory of this name, with random contents. The client keeps a copy in its home directory. */
  async writeFiles(name: string): Promise<void> {
    await this.#untilServed();
    await this.#client.ok(`set -e; mkdir -p ${name}/code/deep; cd ${name}
      for file in ${mixedFiles.map((file) => `'${file}'`).join(" ")}; do head -c 3001 /dev/urandom >"$file"; done
      : >empty; head -c 9000001 /dev/urandom >video.bin
      dd if=/dev/urandom of=sparse.img bs=16K seek=832 count=1 conv=notrunc status=none`);
    await this.smb(`recurse; prompt; mput ${name}`);
    this.directories.set(name, await this.checksums(name));
  }

  /** Reads every file once. Only the connection to the gateway is tried again, so wrong data always fails. */
  async checkFiles(): Promise<void> {
    await this.#untilServed();
    for (const [name, checksums] of this.directories) {
      await this.#client.ok("rm -rf read && mkdir read");
      await this.smb(`lcd read; cd ${name}; recurse; prompt; mget *`);
      expect(await this.checksums("read"), `the directory ${name}`).toEqual(checksums);
    }
  }

  /**
   * Makes the client's Samba serve the share `old` to the user `owner`.
   * @returns the checksums that a directory must have after an import of that share
   */
  async serveOldNas(): Promise<string[]> {
    await this.#client.ok(`set -e; useradd -u 1000 owner; printf '%s\\n' '${password}' '${password}' | smbpasswd -s -a owner
      printf '[old]\\npath = /srv/old\\nvfs objects = fruit streams_xattr\\n' >>/etc/samba/smb.conf; systemctl restart smbd
      mkdir /srv/old; cd /srv/old; ${oldFilesScript(awkwardNames)}`);
    const renamed = (line: string): string =>
      awkwardNames.reduce(
        (text, [source, share]) => text.replace(`  ./${source}`, () => `  ./${share}`),
        line,
      );
    const files = (await this.checksums("/srv/old")).filter((line) => !/@eaDir|#recycle/.test(line));
    return files.map(renamed).sort();
  }

  #untilServed(): Promise<void> {
    return this.#client.until(this.#smbLine("pwd", "bob", "family"), 300);
  }

  #smbLine(commands: string, user: string, share: string): string {
    return `smbclient //${this.#server}/${share} --timeout 60 -U '${user}%${password}' -c '${commands}' 2>&1`;
  }
}
