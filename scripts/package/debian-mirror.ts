import { run } from "./run.ts";

const publicMirror = "http://deb.debian.org/";

/**
 * The URI of one of Debian's archives: the mirror that this machine uses, or Debian's own address on a machine that has
 * no Debian source, such as Ubuntu.
 */
export function mirrorOf(archive: "debian" | "debian-security"): string {
  const format = ["--no-release-info", "--format", "$(REPO_URI)"];
  const uris = run("apt-get", ["indextargets", ...format, "Created-By: Packages"]).split("\n");
  return chooseMirror(uris, archive);
}

/** Other vendors also name their repositories `debian`, but deeper in the path, as in `/linux/debian/`. */
export function chooseMirror(uris: readonly string[], archive: string): string {
  const matching = uris.filter((uri) => uri.endsWith(`/${archive}/`));
  const atRoot = matching.find((uri) => new RegExp(`^[^/]+//[^/]+/${archive}/$`).test(uri));
  // A machine with Debian's security archive runs Debian, so its first source is a mirror even if the path is longer.
  const runsDebian = uris.some((uri) => uri.endsWith("/debian-security/"));
  return atRoot ?? (runsDebian ? matching[0] : undefined) ?? `${publicMirror}${archive}/`;
}
