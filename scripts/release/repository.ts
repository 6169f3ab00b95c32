import { existsSync, globSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from "node:fs";
import { dirname, join } from "node:path";
import {
  type Channel,
  channels,
  listEntryOf,
  listName,
  listPath,
} from "#features/lifecycle/releases/channels.ts";
import type { Release } from "#features/lifecycle/releases/release-list.ts";
import { isEarlierBuild } from "#version/build-order.ts";
import { architectures } from "../package/architectures.ts";
import { type PackageFile, sha256Of } from "./package-file.ts";
import { ReleaseError } from "./release-error.ts";
import { packagesIndex, releaseNotes, releaseOf, withRelease } from "./releases.ts";
import type { SigningKey } from "./signing-key.ts";

export const keyringName = "microceph-mesh.gpg";

/** `flat` puts apt's index of all architectures beside `InRelease`. apt reads it with the line `deb URL dists/CHANNEL/`. */
export type Layout = "nested" | "flat";

/**
 * An apt repository with one suite for each channel, and one pool of packages for all of them.
 *
 * A channel's `InRelease` is its only mutable state. It names every other file by its hash and is replaced last, so
 * neither a client nor a repeated command sees half of a release.
 */
export class Repository {
  readonly #directory: string;
  readonly #key: SigningKey;
  readonly #layout: Layout;
  readonly #releases: Map<Channel, readonly Release[]>;

  /** Throws REPOSITORY_UNVERIFIED, because a new signature must never cover what somebody else has changed. */
  constructor(directory: string, key: SigningKey, layout: Layout = "nested") {
    this.#layout = layout;
    this.#directory = directory;
    this.#key = key;
    this.#releases = new Map(channels.map((channel) => [channel, this.#read(channel)]));
  }

  /** A channel's releases, newest first. */
  releases(channel: Channel): readonly Release[] {
    return this.#releases.get(channel) ?? [];
  }

  /** The paths of the packages that any channel names. */
  packageFiles(): string[] {
    return [...this.#releases.values()].flat().flatMap(({ packages }) => packages.map(({ file }) => file));
  }

  newest(channel: Channel): Release | undefined {
    return this.#releases.get(channel)?.[0];
  }

  /** Publish the packages of one version in `edge`. They may add architectures to the newest release. */
  add(files: readonly PackageFile[]): void {
    const [first, ...others] = files;
    const isOneRelease =
      others.every(({ version }) => version === first?.version) &&
      new Set(files.map(({ architecture }) => architecture)).size === files.length;
    if (first === undefined || !isOneRelease) {
      throw new ReleaseError(
        "PACKAGE_INVALID",
        "The packages of a release must have the same version and different architectures. Build them together: npm run release -- --all",
      );
    }
    if (/\.mod(\+|$)/.test(first.version)) {
      throw new ReleaseError(
        "VERSION_REFUSED",
        `${first.version} was built from changes that are not committed. Commit them, and run the release again.`,
      );
    }
    const release = releaseOf([first, ...others]);
    const releases = this.#extended("edge", release);
    for (const [index, { file }] of release.packages.entries()) {
      this.#write(file, readFileSync(files[index]?.path ?? ""));
    }
    this.#publish("edge", releases);
  }

  /** Publish a release of one channel, by default its newest, in another. Both then name the same files. */
  promote(from: Channel, to: Channel, release: Release | undefined = this.newest(from)): void {
    if (release === undefined) {
      const command = `npm run release -- --repository ${this.#directory}${from === "edge" ? "" : ` --promote ${from}`}`;
      throw new ReleaseError(
        "CHANNEL_EMPTY",
        `The channel ${from} in ${this.#directory} has no release to promote. Run: ${command}`,
      );
    }
    for (const { file, sha256 } of release.packages) this.#readVerified(file, sha256);
    this.#publish(to, this.#extended(to, release));
  }

  #extended(channel: Channel, release: Release): readonly Release[] {
    const releases = this.#releases.get(channel) ?? [];
    const [newest, ...earlier] = releases;
    if (newest === undefined || isEarlierBuild(newest.version, release.version))
      return withRelease(releases, release);
    const added = release.packages.filter(
      ({ sha256 }) => !newest.packages.some((one) => one.sha256 === sha256),
    );
    if (added.length === 0) return releases;
    const replaces = added.some(({ file }) => newest.packages.some((one) => one.file === file));
    if (newest.version === release.version && !replaces)
      return withRelease(earlier, { ...newest, packages: [...newest.packages, ...added] });
    throw new ReleaseError(
      "VERSION_REFUSED",
      `${release.version} is not newer than ${newest.version}, which ${channel} already has with other packages. A published version never changes. Commit your changes, and run the release again.`,
    );
  }

  #read(channel: Channel): readonly Release[] {
    const path = join(this.#directory, "dists", channel, "InRelease");
    if (!existsSync(path)) {
      // Only `edge` has releases before its first InRelease, if the repository's first release was interrupted.
      const list = join(dirname(path), listName);
      const hadReleases =
        channel !== "edge" && existsSync(list) && readFileSync(list, "utf8").trim() !== "[]";
      if (!hadReleases) return [];
      throw new ReleaseError(
        "REPOSITORY_UNVERIFIED",
        `${path} is missing. Restore the repository from a copy.`,
      );
    }
    const hash = listEntryOf(this.#key.verify(path) ?? "")?.sha256;
    if (hash === undefined) {
      throw new ReleaseError(
        "REPOSITORY_UNVERIFIED",
        `${path} was changed, or was signed with another key. Name the repository's key with --key FILE, or restore the repository from a copy.`,
      );
    }
    // The signature shows that this class has written the list.
    return JSON.parse(this.#readVerified(listPath(channel, hash), hash).toString());
  }

  #readVerified(file: string, sha256: string): Buffer {
    const path = join(this.#directory, file);
    const content = existsSync(path) ? readFileSync(path) : null;
    if (content !== null && sha256Of(content) === sha256) return content;
    throw new ReleaseError(
      "REPOSITORY_UNVERIFIED",
      `${path} is missing or was changed after it was signed. Restore the repository from a copy.`,
    );
  }

  #publish(channel: Channel, releases: readonly Release[]): void {
    this.#write(keyringName, this.#key.keyring);
    this.#writeChannel(channel, releases);
    this.#releases.set(channel, releases);
    // A machine can subscribe to a channel before its first release.
    const missing = channels.filter((name) => !existsSync(join(this.#directory, "dists", name, "InRelease")));
    for (const name of missing) this.#writeChannel(name, []);
    const used = this.packageFiles();
    for (const file of globSync("pool/*", { cwd: this.#directory })) {
      if (!used.includes(file)) rmSync(join(this.#directory, file));
    }
  }

  #writeChannel(channel: Channel, releases: readonly Release[]): void {
    const base = `dists/${channel}`;
    const names = architectures.map(({ name }) => name);
    const isFlat = this.#layout === "flat";
    const indexes = new Map([
      ...(isFlat
        ? [["Packages", names.map((name) => packagesIndex(releases, name)).join("")] as const]
        : names.map((name) => [`main/binary-${name}/Packages`, packagesIndex(releases, name)] as const)),
      [listName, `${JSON.stringify(releases)}\n`],
      ["releases.md", releaseNotes(channel, releases)],
    ]);
    const path = join(this.#directory, base, "InRelease");
    const previous = existsSync(path) ? readFileSync(path, "utf8") : "";
    for (const [name, text] of indexes)
      this.#write(join(base, dirname(name), "by-hash/SHA256", sha256Of(text)), text);
    // There is no Valid-Until, because apt would refuse a repository on a USB disk after that date.
    const lines = [
      ...["Origin: MicroCeph Mesh", "Label: MicroCeph Mesh", `Suite: ${channel}`],
      ...[`Date: ${new Date().toUTCString()}`, `Architectures: ${names.join(" ")}`],
      // apt warns unless the suite or the codename is the directory in its source line.
      ...(isFlat
        ? [`Codename: ${base}`]
        : [`Codename: ${channel}`, "Acquire-By-Hash: yes", "Components: main"]),
      "SHA256:",
      ...[...indexes].map(([name, text]) => ` ${sha256Of(text)} ${Buffer.byteLength(text)} ${name}`),
    ];
    const signed = this.#key.sign(`${lines.join("\n")}\n`);
    for (const [name, text] of indexes) this.#write(join(base, name), text);
    this.#write(`${base}/InRelease`, signed);
    // A client that has just fetched the previous InRelease still needs the files that it names.
    for (const file of globSync(join(this.#directory, base, "**/by-hash/SHA256/*"))) {
      if (!`${previous}${signed}`.includes(file.slice(-64))) rmSync(file);
    }
  }

  #write(file: string, content: string | Buffer): void {
    const path = join(this.#directory, file);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(`${path}.new`, content, { flush: true });
    renameSync(`${path}.new`, path);
  }
}
