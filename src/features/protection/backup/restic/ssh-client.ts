import { hash } from "node:crypto";
import { readFile, rm, writeFile } from "node:fs/promises";
import { join, posix } from "node:path";
import { readFileIfPresent } from "#files/atomic-file.ts";
import { durationInWords } from "#ids/duration.ts";
import { policyDelayMs } from "#process/policy-delays.ts";
import { runProgram } from "#process/run-program.ts";
import { taskCommand } from "#python/task.ts";
import { type SftpAddress, sftpAddressOf } from "../targets/sftp-address.ts";

interface SshSecrets {
  readonly ssh_key?: string | undefined;
  readonly host_keys?: string | undefined;
}

const deadlineMs = 45_000;

/** OpenSSH's client for one SFTP server. Its files are in a private directory of one operation. */
export class SshClient {
  readonly #address: SftpAddress;
  readonly #secrets: SshSecrets;
  readonly #keyFile: string;
  readonly #knownHosts: string;
  /** ssh writes its errors to a file, because restic may exit before it has passed them on. */
  readonly #log: string;
  readonly #signal: AbortSignal;

  constructor(url: string, secrets: SshSecrets, directory: string, signal: AbortSignal) {
    this.#address = sftpAddressOf(url);
    this.#secrets = secrets;
    this.#keyFile = join(directory, "ssh-key");
    this.#knownHosts = join(directory, "known-hosts");
    this.#log = join(directory, "ssh-log");
    this.#signal = signal;
  }

  async writeFiles(): Promise<void> {
    const { ssh_key: key = "", host_keys: hostKeys = "" } = this.#secrets;
    await writeFile(this.#keyFile, `${key.replaceAll("\r", "").trim()}\n`, { mode: 0o600 });
    await writeFile(this.#knownHosts, hostKeys, { mode: 0o600 });
  }

  #arguments(): string[] {
    const options = [
      "BatchMode=yes",
      "IdentitiesOnly=yes",
      "IdentityAgent=none",
      `StrictHostKeyChecking=${this.#secrets.host_keys === undefined ? "accept-new" : "yes"}`,
      // ssh would read a space as the beginning of a second file name.
      `UserKnownHostsFile=${this.#knownHosts.replaceAll(" ", "\\ ")}`,
      "GlobalKnownHostsFile=/dev/null",
      "ConnectTimeout=20",
      "ServerAliveInterval=15",
      "ServerAliveCountMax=8",
      "LogLevel=ERROR",
    ];
    return ["-F", "/dev/null", "-i", this.#keyFile, ...options.flatMap((one) => ["-o", one])];
  }

  /** The value of restic's option `sftp.command`, and the variables that this command needs. */
  get relay(): { readonly command: string; readonly env: Record<string, string> } {
    const { user, host, port } = this.#address;
    const timeoutMs = policyDelayMs("silentServer");
    const server = ["-l", user, "-p", String(port), "-s", "--", host, "sftp"];
    const settings = {
      command: ["ssh", "-E", this.#log, ...this.#arguments(), ...server],
      log: this.#log,
      timeout_seconds: timeoutMs / 1000,
      complaint: `it has not answered any request for a file for ${durationInWords(timeoutMs)}`,
    };
    const argv = ["env", "MICROCEPH_TASK_REQUEST={}", ...taskCommand("backup.sftp_relay:relay")];
    return {
      command: argv.map((one) => `'${one}'`).join(" "),
      env: { MICROCEPH_SFTP_RELAY: JSON.stringify(settings) },
    };
  }

  /** Returns the errors of ssh as one complaint, if there are any, and empties its log. */
  async takeErrors(): Promise<string[]> {
    const text = (await readFileIfPresent(this.#log))?.replace(/[\s@]{2,}|\s/g, " ").trim();
    await rm(this.#log, { force: true });
    return text ? [`ssh: ${text.replace(/^ssh: /, "").slice(0, 1000)}`] : [];
  }

  /** The key of the server that has answered, in the form of `known_hosts`. */
  hostKeys(): Promise<string> {
    return readFile(this.#knownHosts, "utf8");
  }

  /** The line that the server's `authorized_keys` needs. */
  async publicKey(): Promise<string> {
    return (await this.#run(["ssh-keygen", "-y", "-f", this.#keyFile])).trim();
  }

  /** The repository's directory, as the server names it; undefined if the server does not name the home directory. */
  async fullPath(): Promise<string | undefined> {
    const { user, host, port, path } = this.#address;
    if (path.startsWith("/")) return posix.normalize(path);
    const server = `${user}@${host.includes(":") ? `[${host}]` : host}`;
    const argv = ["sftp", "-S", "ssh", ...this.#arguments(), "-P", String(port), "-b", "-", server];
    // Any error: the path is then shown as unknown, and the runner asks again later.
    const output = await this.#run(argv, "pwd\n").catch(() => "");
    const home = /^Remote working directory: (\/.*)$/m.exec(output)?.[1];
    return home && posix.join(home, path);
  }

  /** The key with this fingerprint, in the form of `known_hosts`, if the server offers it now. */
  async offeredHostKey(fingerprint: string): Promise<string | undefined> {
    const { host, port } = this.#address;
    // Any error: a key that was not seen is not accepted.
    const output = await this.#run(["ssh-keyscan", "-T", "15", "-p", String(port), host]).catch(() => "");
    const offered = output.split("\n").find((line) => {
      const key = Buffer.from(line.split(" ")[2] ?? "", "base64");
      return !line.startsWith("#") && `SHA256:${hash("sha256", key, "base64")}` === `${fingerprint}=`;
    });
    return offered && `${offered}\n`;
  }

  async #run(argv: readonly string[], input = ""): Promise<string> {
    const options = { deadlineMs, signal: this.#signal, input, env: { LC_ALL: "C.UTF-8" } };
    return (await runProgram("setpriv", ["--pdeathsig", "KILL", ...argv], options)).stdout;
  }
}
