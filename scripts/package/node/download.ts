// The release workflow runs this before it has installed any npm package.
import { spawnSync } from "node:child_process";
import { hash } from "node:crypto";
import { mkdirSync, mkdtempDisposableSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { join } from "node:path";
import { ReleaseError } from "../../release/release-error.ts";
import { architectures } from "../architectures.ts";
import { run } from "../run.ts";

export interface DownloadOptions {
  /** The URL of a directory with the layout of https://nodejs.org/dist. */
  readonly mirror: string;
  /** The URL of the keys that may sign a release. */
  readonly keyring: string;
  /** An absolute path, below which each architecture gets a directory. */
  readonly directory: string;
}

/** Unpacks the binary and the licence of this Node.js version for each architecture, and returns their directories. */
export async function downloadNode(names: readonly string[], options: DownloadOptions): Promise<string[]> {
  const published = architectures.filter(({ nodeArchive }) => nodeArchive !== null);
  if (names.length === 0 || !names.every((name) => published.some((one) => one.name === name))) {
    const known = published.map(({ name }) => name).join(", ");
    throw new ReleaseError("USAGE", `Name architectures for which the Node.js project has builds: ${known}.`);
  }
  mkdirSync(options.directory, { recursive: true });
  using work = mkdtempDisposableSync(join(options.directory, ".new-"));
  const release = `${options.mirror}/${process.version}`;
  const checksums = await signedLines(`${release}/SHASUMS256.txt.asc`, options.keyring, work.path);
  const directories: string[] = [];
  for (const { name, nodeArchive } of published.filter((one) => names.includes(one.name))) {
    const top = `node-${process.version}-${nodeArchive}`;
    const file = `${top}.tar.gz`;
    const archive = await download(`${release}/${file}`);
    // The signed name contains the version, so a server cannot substitute an older release.
    if (!checksums.includes(`${hash("sha256", archive)}  ${file}`))
      throw unverified(`${release}/${file} does not have the checksum that the Node.js project has signed`);
    writeFileSync(join(work.path, file), archive);
    const members = [`${top}/bin/node`, `${top}/LICENSE`];
    run("tar", ["-xz", "--no-same-owner", "-f", join(work.path, file), "-C", work.path, ...members]);
    const directory = join(options.directory, name);
    rmSync(directory, { recursive: true, force: true });
    renameSync(join(work.path, top), directory);
    directories.push(directory);
  }
  return directories;
}

/** The lines that a file's signature covers. Any text around the signed part is dropped. */
async function signedLines(url: string, keyringUrl: string, work: string): Promise<string[]> {
  const keyring = join(work, "keyring.kbx");
  writeFileSync(keyring, await download(keyringUrl));
  const input = await download(url);
  const args = ["--homedir", work, "--keyring", keyring, "--output", "-"];
  const { error, status, stdout, stderr } = spawnSync("gpgv", args, { input, encoding: "utf8" });
  if (status === 0) return stdout.split("\n");
  if (status === null)
    throw new ReleaseError(
      "PROGRAM_FAILED",
      `gpgv did not run (${error?.message}). Run: apt-get install gpgv`,
    );
  throw unverified(
    `${url} has no valid signature by a key in ${keyringUrl} (${stderr.trim().split("\n").at(-1)})`,
  );
}

function unverified(finding: string): ReleaseError {
  const advice = "Try again with the newest Node.js 26. If the error persists, do not use this server.";
  return new ReleaseError("NODE_UNVERIFIED", `${finding}. ${advice}`);
}

async function download(url: string): Promise<Buffer> {
  try {
    const response = await fetch(url);
    if (!response.ok) throw new Error(`status ${response.status}`);
    return Buffer.from(await response.arrayBuffer());
  } catch (error) {
    const { message } = ((error as Error).cause ?? error) as Error;
    throw new ReleaseError(
      "NODE_UNAVAILABLE",
      `Cannot download ${url} (${message}). Check this machine's access to that server, and try again.`,
    );
  }
}
