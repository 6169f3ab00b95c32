import { expect } from "vitest";
import { minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";
import { isReadableOnWire } from "./wire.ts";

/** The password of a test user. It has characters that are syntax in a shell, in smb.conf or outside ASCII. */
export function passwordOf(user: string): string {
  return `Grüße, "${user}" 100% $ecret`;
}

export async function addUser(lab: Lab, node: string, user: string): Promise<void> {
  const options = { ...minutes(1), input: `${passwordOf(user)}\n` };
  expect(await lab.run(node, ["microceph", "user", "add", user], options)).toMatch(
    new RegExp(`^Added the user ${user.toLowerCase()}\\.\\n(?!.*not confirmed)`, "s"),
  );
}

/** Samba's own client on one host of a lab. */
export class SmbClient {
  readonly #lab: Lab;
  readonly #node: string;
  readonly #server: string;

  constructor(lab: Lab, node: string, server: string) {
    this.#lab = lab;
    this.#node = node;
    this.#server = server;
  }

  /** The command line that connects to a share. */
  command(user: string, share: string, password = passwordOf(user)): string[] {
    const options = ["--configfile=/dev/null", "--timeout=60", `--user=${user}`];
    return [
      "env",
      `PASSWD=${password}`,
      "LANG=C.UTF-8",
      "smbclient",
      `//${this.#server}/${share}`,
      ...options,
    ];
  }

  /** Runs smbclient's commands, and returns all output, whether or not they succeed. */
  async try(user: string, share: string, commands: string, password?: string): Promise<string> {
    const line = [...this.command(user, share, password), "-c", commands];
    const { stdout, stderr } = await this.#lab.exec(this.#node, line, minutes(2));
    return `${stdout}${stderr}`;
  }

  /** Runs smbclient's commands, none of which may fail. */
  async run(user: string, share: string, commands: string): Promise<string> {
    const output = await this.try(user, share, commands);
    expect(output).not.toMatch(/NT_STATUS_/);
    return output;
  }

  async write(user: string, share: string, file: string, text: string): Promise<void> {
    const line = [...this.command(user, share), "-c", `put - "${file}"`];
    await this.#lab.run(this.#node, line, { ...minutes(2), input: text });
  }

  read(user: string, share: string, file: string): Promise<string> {
    const line = [...this.command(user, share), "--stderr", "-c", `get "${file}" -`];
    return this.#lab.run(this.#node, line, minutes(2));
  }

  /** Reads a file that contains `text`, with at most this dialect. Returns whether the packets showed that text. */
  readsInPlainText(
    user: string,
    share: string,
    file: string,
    text: string,
    dialect = "SMB3_11",
  ): Promise<boolean> {
    const line = [...this.command(user, share), "--max-protocol", dialect, "-c", `get "${file}" -`];
    return isReadableOnWire(this.#lab, this.#node, text, line);
  }

  /** The paths of the files `Copy #NUMBER of NAME` in a folder of the recycle bin. */
  async copiesOf(user: string, share: string, folder: string, name: string): Promise<string[]> {
    const listing = await this.run(user, share, `ls "${folder}/Copy #* of ${name}"`);
    return (listing.match(/Copy #\d+ of /g) ?? []).map((prefix) => `${folder}/${prefix}${name}`);
  }

  /** The contents of the versions that Windows would offer for a file. `asking` is the item whose versions are listed. */
  async previousVersions(user: string, share: string, file: string, asking = file): Promise<string[]> {
    const info = await this.try(user, share, `allinfo "${asking}"`);
    const versions: string[] = [];
    for (const label of new Set(info.match(/^@GMT-[\d.-]+$/gm))) {
      const line = [...this.command(user, share), "--stderr", "-c", `get "${label}/${file}" -`];
      const { exitCode, stdout } = await this.#lab.exec(this.#node, line, minutes(2));
      if (exitCode === 0) versions.push(stdout);
    }
    return versions;
  }

  /** Opens a connection that stays open, and returns a function that runs one command in it. */
  async connect(user: string, share: string): Promise<(command: string) => Promise<string>> {
    const path = `/tmp/smb-${crypto.randomUUID()}`;
    const start = 'mkfifo "$0.in"; setsid stdbuf -i0 -o0 "$@" <>"$0.in" >"$0.out" 2>&1 &';
    await this.#lab.run(this.#node, ["sh", "-ec", start, path, ...this.command(user, share)]);
    let commands = 0;
    return async (command) => {
      // smbclient answers an unknown command by itself, which marks the end of the output.
      const [begin, end] = [`begin${++commands}x`, `end${commands}x`];
      const input = `${begin}\n${command}\n${end}\n`;
      await this.#lab.run(this.#node, ["sh", "-c", 'cat 1<>"$0.in"', path], { input });
      return this.#lab.waitFor(
        `smbclient to finish ${command}`,
        async (note) => {
          const output = await this.#lab.run(this.#node, ["cat", `${path}.out`]);
          note(output);
          return output.includes(end) && output.slice(output.indexOf(begin));
        },
        minutes(1),
      );
    };
  }
}

/** The end of the gateway's log, for a test that has failed. */
export async function gatewayLog(lab: Lab, node: string): Promise<string> {
  const logs = `/var/lib/microceph/supervisors/smb.${node}/log /var/lib/microceph/logs/smb.log`;
  return (await lab.exec(node, ["sh", "-c", `tail -n 30 ${logs}`])).stdout;
}
