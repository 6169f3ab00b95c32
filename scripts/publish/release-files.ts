import { readFileSync, statSync } from "node:fs";
import { sha256Of } from "../release/package-file.ts";
import { ReleaseError } from "../release/release-error.ts";
import type { Asset, Github, GithubRelease } from "./github.ts";

/** The name under which a file is uploaded before it replaces another file. */
export function stagedName(name: string): string {
  return `${name}.new`;
}

/** The assets of one release on GitHub, as a directory. The release is created when it is first needed. */
export class ReleaseFiles {
  readonly tag: string;
  readonly #github: Github;
  readonly #assets: Map<string, Asset>;
  #release: GithubRelease | null;

  private constructor(github: Github, tag: string, release: GithubRelease | null, assets: readonly Asset[]) {
    this.tag = tag;
    this.#github = github;
    this.#release = release;
    this.#assets = new Map(assets.map((asset) => [asset.name, asset]));
  }

  static async open(github: Github, tag: string): Promise<ReleaseFiles> {
    const release = await github.release(tag);
    const assets = release === null ? [] : await github.list<Asset>(`releases/${release.id}/assets`);
    return new ReleaseFiles(github, tag, release, assets);
  }

  /** Whether the release has a file that was uploaded completely. */
  has(name: string): boolean {
    return this.#assets.get(name)?.state === "uploaded";
  }

  /** Does nothing if the release lacks the file. */
  async download(name: string, path: string): Promise<void> {
    const asset = this.#assets.get(name);
    if (asset?.state === "uploaded") await this.#github.download(asset, path);
  }

  /** Uploads a file, unless the release already has the same content under that name. */
  async put(name: string, path: string): Promise<void> {
    if (this.#hasSame(name, path)) return;
    await this.#remove(name);
    // GitHub refuses an empty asset. Only the index of an empty channel is empty, and apt does not request that index.
    if (statSync(path).size === 0) return;
    const asset = await this.#github.upload(await this.#created(), name, path);
    this.#assets.set(name, asset);
    if (asset.name === name && this.#hasSame(name, path)) return;
    throw new ReleaseError(
      "GITHUB_FAILED",
      `GitHub has stored ${name} in the release ${this.tag} under another name or with another hash. Run the failed job again.`,
    );
  }

  /** Uploads a changed file beside the file that clients read. `commit` then replaces that file. */
  async stage(name: string, path: string): Promise<void> {
    if (this.#hasSame(name, path)) await this.#remove(stagedName(name));
    else await this.put(stagedName(name), path);
  }

  /** GitHub cannot overwrite an asset, so the name is missing between two requests. Does nothing without a staged file. */
  async commit(name: string): Promise<void> {
    const staged = this.#assets.get(stagedName(name));
    if (staged?.state !== "uploaded") return;
    await this.#remove(name);
    this.#assets.set(name, await this.#github.call("PATCH", `releases/assets/${staged.id}`, { name }));
    this.#assets.delete(staged.name);
  }

  async keepOnly(names: readonly string[]): Promise<void> {
    for (const name of this.#assets.keys()) if (!names.includes(name)) await this.#remove(name);
  }

  #hasSame(name: string, path: string): boolean {
    return this.has(name) && this.#assets.get(name)?.digest === `sha256:${sha256Of(readFileSync(path))}`;
  }

  async #remove(name: string): Promise<void> {
    const asset = this.#assets.get(name);
    if (asset !== undefined) await this.#github.call("DELETE", `releases/assets/${asset.id}`);
    this.#assets.delete(name);
  }

  /** GitHub never shows a prerelease as the latest release. It creates a missing tag on the default branch. */
  async #created(): Promise<GithubRelease> {
    const settings = { tag_name: this.tag, name: this.tag, prerelease: true };
    this.#release ??= await this.#github.call<GithubRelease>("POST", "releases", settings);
    return this.#release;
  }
}
