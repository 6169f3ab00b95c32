// The shell line that installs the cluster's version on a stock Debian or Ubuntu host (docs/design/updates.md).
// Old USB sticks parse it (members/pasted-line.ts), and only they need `size`.
import { shellWord } from "#ids/shell-word.ts";
import { asRoot } from "./join-line.ts";

/** `build` and the fields of `packages` go into the script unquoted, because their schemas allow no shell metacharacters. */
export interface LineFacts {
  readonly build: string;
  readonly expiresAtMs: number;
  /** The URL of the repository; null if the new host cannot download from one. */
  readonly repository: string | null;
  /** The URL of this member's temporary server. */
  readonly member: string;
  readonly packages: readonly {
    readonly architecture: string;
    readonly sha256: string;
    readonly size: number;
    /** The path in the repository; null if the repository lacks the file. */
    readonly file: string | null;
  }[];
}

/** After an installation from Debian's DVD image, apt would ask for that disc, in spite of `-y`. */
export const discCheck = {
  condition: "apt-get --print-uris update | grep -q ^.cdrom:",
  message:
    "apt still uses the installation disc. In /etc/apt/sources.list, replace the cdrom line by a mirror (see https://wiki.debian.org/SourcesList). Then paste again.",
} as const;

/** A stock host may lack curl, wget and sudo, but it has apt-helper. The script avoids single quotes to stay readable. */
export function installLine({ build, expiresAtMs, repository, member, packages }: LineFacts): string {
  const cases = packages.map(
    ({ architecture, sha256, size, file }) =>
      `${architecture}) hash=${sha256} size=${size} file=${repository === null ? "" : (file ?? "")};;`,
  );
  const download = [
    "rm -f $deb",
    '/usr/lib/apt/apt-helper -oAcquire::Retries=0 $2 download-file "$1" $deb || return',
    'echo "$hash  $deb" | sha256sum -c --status && return',
    'printf "Error: %s has the wrong hash.\\n" "$1" >&2',
    "false",
  ];
  const script = [
    `version="${build}"`,
    // Plain `su` keeps the user's PATH, in which dpkg misses its tools.
    "PATH=$PATH:/usr/sbin:/sbin",
    'fail() { echo "Error: $1" >&2; exit 1; }',
    '[ $(id -u) = 0 ] || fail "Only root can install. Run su -, and paste the line again."',
    `if dpkg-query -Wf "\\\${db:Status-Status} \\\${Version}" microceph-mesh 2>/dev/null | grep -qxF "installed $version"`,
    'then echo "MicroCeph Mesh $version is already installed."; exit; fi',
    `[ $(date +%s) -lt ${Math.floor(expiresAtMs / 1000)} ] || fail "This line has expired, by the clock of this machine. Ask the cluster for a new line."`,
    `${discCheck.condition} && fail "${discCheck.message}"`,
    "arch=$(dpkg --print-architecture)",
    `case $arch in ${cases.join(" ")} *) fail "The cluster has no package for $arch. Name one on a member: microceph cluster add --package FILE";; esac`,
    "dir=$(mktemp -dp /var/tmp) || exit",
    'trap "rm -r $dir" EXIT',
    'trap "exit 1" HUP INT TERM',
    "chown _apt $dir",
    "deb=$dir/microceph-mesh.deb",
    // A minimal host cannot use HTTPS yet, and the package depends on the certificates anyway.
    '[ -z "$file" ] || [ -e /etc/ssl/certs/ca-certificates.crt ] || { apt-get update; apt-get install -y ca-certificates; }',
    `get() { ${download.join("; ")}; }`,
    `[ "$file" ] && get "$1/$file" || get "$2/$hash.deb" -oAcquire::http::Proxy=DIRECT || fail "The package could not be downloaded, so it was not installed. The offer may have ended. Ask the cluster for a new line."`,
    // The installation can succeed although one of the host's sources fails.
    "apt-get update",
    // The package starts the daemon, which any cluster could claim before the token is presented (node-reset.ts).
    `[ "$3" != shut ] || { state=\${MICROCEPH_STATE_DIR:-/var/lib/microceph}; mkdir -p "$state" && touch "$state/window-shut"; } || exit`,
    "put() { apt-get -oDPkg::Lock::Timeout=600 install -y $deb; }",
    // After an interrupted installation, apt refuses to work until dpkg has finished it.
    "put || { dpkg --configure --pending; put; }",
  ];
  // Percent-encoding keeps control characters out of the terminal.
  const repositoryUrl = repository === null ? "none" : new URL(repository).href.replace(/\/$/, "");
  const words = ["sh", "-c", script.join("; "), "sh", repositoryUrl, member];
  return `${asRoot} ${words.map(shellWord).join(" ")}`;
}
