// The apt repository in GitHub's releases. Each directory is a release whose tag is the directory's path.
import { existsSync, globSync, mkdirSync, readFileSync, writeFileSync } from "node:fs";
import { basename, join } from "node:path";
import { type Channel, channels, listEntryOf, listPath } from "#features/lifecycle/releases/channels.ts";
import type { Release } from "#features/lifecycle/releases/release-list.ts";
import { ReleaseError } from "../release/release-error.ts";
import { keyringName, Repository } from "../release/repository.ts";
import type { SigningKey } from "../release/signing-key.ts";
import type { Github } from "./github.ts";
import { ReleaseFiles, stagedName } from "./release-files.ts";

/** The only files of a channel that change, in the order in which they are uploaded and replaced. */
const mutableNames = ["releases.md", "Packages", "InRelease"];

/** Copies a channel's index into a repository's directory. It prefers an index that is about to replace the public one. */
async function downloadChannel(files: ReleaseFiles, channel: Channel, directory: string): Promise<void> {
  const index = [stagedName("InRelease"), "InRelease"].find((name) => files.has(name));
  if (index === undefined && files.has("Packages")) {
    throw new ReleaseError(
      "REPOSITORY_UNVERIFIED",
      `The release ${files.tag} has lost its file InRelease. Upload a copy of that file, or delete the release to start the channel again without packages.`,
    );
  }
  if (index === undefined) return;
  const path = join(directory, files.tag, "InRelease");
  await files.download(index, path);
  const hash = listEntryOf(readFileSync(path, "utf8"))?.sha256;
  if (hash !== undefined) await files.download(hash, join(directory, listPath(channel, hash)));
}

/** The newest release of edge. A job without the key cannot verify it, so it may only decide what that job builds. */
export async function unverifiedNewest(github: Github, directory: string): Promise<Release | undefined> {
  await downloadChannel(await ReleaseFiles.open(github, "dists/edge"), "edge", directory);
  const index = join(directory, "dists/edge/InRelease");
  if (!existsSync(index)) return undefined;
  const hash = listEntryOf(readFileSync(index, "utf8"))?.sha256 ?? "";
  return (JSON.parse(readFileSync(join(directory, listPath("edge", hash)), "utf8")) as Release[])[0];
}

/**
 * Change `local`, and then call `upload`. Packages and lists are uploaded before the index that names them, and are deleted
 * only after it was replaced. Once a channel's new `InRelease` is staged, the next run completes the replacement.
 */
export class HostedRepository {
  readonly local: Repository;
  readonly #directory: string;
  readonly #pool: ReleaseFiles;
  readonly #channels: readonly ReleaseFiles[];
  /** The packages that an index on GitHub already names. They are never uploaded again. */
  readonly #published: readonly string[];

  private constructor(
    directory: string,
    key: SigningKey,
    pool: ReleaseFiles,
    hosted: readonly ReleaseFiles[],
  ) {
    this.local = new Repository(directory, key, "flat");
    this.#directory = directory;
    this.#pool = pool;
    this.#channels = hosted;
    this.#published = this.local.packageFiles();
    mkdirSync(directory, { recursive: true });
    writeFileSync(join(directory, keyringName), key.keyring);
  }

  /** Verifies the indexes, and completes an interrupted replacement. Throws REPOSITORY_UNVERIFIED. */
  static async open(github: Github, key: SigningKey, directory: string): Promise<HostedRepository> {
    const hosted: ReleaseFiles[] = [];
    for (const channel of channels) {
      const files = await ReleaseFiles.open(github, `dists/${channel}`);
      await downloadChannel(files, channel, directory);
      const index = join(directory, files.tag, "InRelease");
      if (existsSync(index) && key.verify(index) === null) {
        throw new ReleaseError(
          "REPOSITORY_UNVERIFIED",
          `InRelease in the release ${files.tag} was changed, or was signed with another key. Set the secret RELEASE_KEY to the repository's key or its spare key. If the key is right, find out who has changed the file.`,
        );
      }
      if (files.has(stagedName("InRelease"))) for (const name of mutableNames) await files.commit(name);
      hosted.push(files);
    }
    return new HostedRepository(directory, key, await ReleaseFiles.open(github, "pool"), hosted);
  }

  /** A promotion compares these files with their signed hashes. */
  async downloadPackages({ packages }: Release): Promise<void> {
    for (const { file } of packages) await this.#pool.download(basename(file), join(this.#directory, file));
  }

  async upload(): Promise<void> {
    const packages = this.local.packageFiles();
    for (const file of new Set(packages).difference(new Set(this.#published)))
      await this.#pool.put(basename(file), join(this.#directory, file));
    await this.#pool.stage(keyringName, join(this.#directory, keyringName));
    await this.#pool.commit(keyringName);
    for (const files of this.#channels) await this.#uploadChannel(files);
    await this.#pool.keepOnly([keyringName, ...packages.map((file) => basename(file))]);
  }

  async #uploadChannel(files: ReleaseFiles): Promise<void> {
    const base = join(this.#directory, files.tag);
    // `Packages` is not downloaded, so it exists only if this run has changed the channel.
    if (!existsSync(join(base, "Packages"))) return;
    // The directory has the previous list too, which a member that has just read the previous index still needs.
    const hashed = globSync(join(base, "by-hash/SHA256/*"));
    for (const path of hashed) await files.put(basename(path), path);
    for (const name of mutableNames) await files.stage(name, join(base, name));
    for (const name of mutableNames) await files.commit(name);
    await files.keepOnly([...mutableNames, ...hashed.map((path) => basename(path))]);
  }
}
