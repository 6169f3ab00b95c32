// A frozen release is an archive of what that release stored, and a list of the contents in the release's own words.
import { execFileSync } from "node:child_process";
import { globSync, readFileSync } from "node:fs";
import { join } from "node:path";
import { zstdDecompressSync } from "node:zlib";
import type { ClusterDocument } from "#state/document/cluster-document.ts";
import type { given } from "./steps.ts";

export interface FrozenContents {
  readonly format: number;
  readonly commit: string;
  /** Milliseconds since 1970. Tokens and silences that were valid at that time have expired since. */
  readonly at: number;
  readonly given: typeof given & { readonly passphrase: string };
  /** The key of `client.admin` according to Ceph. */
  readonly adminKey: string;
  /** The replies of the release's daemon, by the path of the request. */
  readonly replies: Readonly<Record<string, unknown>>;
  /** The document as the release's own code reads it. */
  readonly document: ClusterDocument;
}

export const releasesDirectory: string = join(import.meta.dirname, "releases");

/** The path of a release's two files, without `.json` or `.tar.zst`. */
export function frozenPath({ format, commit }: Pick<FrozenContents, "format" | "commit">): string {
  return join(releasesDirectory, `format-${format}-${commit}`);
}

export function frozenReleases(): FrozenContents[] {
  return globSync("*.json", { cwd: releasesDirectory })
    .map((name): FrozenContents => JSON.parse(readFileSync(join(releasesDirectory, name), "utf8")))
    .sort((a, b) => a.format - b.format);
}

/** Creates the state directory `state` and the backup disk `usb` in a directory. */
export function thaw(release: FrozenContents, directory: string): void {
  const input = zstdDecompressSync(readFileSync(`${frozenPath(release)}.tar.zst`));
  execFileSync("tar", ["--extract", "--no-same-owner", "--touch", "--directory", directory], { input });
}
