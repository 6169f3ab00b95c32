// The release notes of each published tag, with the lines that install it.
import { type Channel, channels } from "#features/lifecycle/releases/channels.ts";
import { discCheck } from "#features/lifecycle/releases/install-line.ts";
import { keyringName, type Repository } from "../release/repository.ts";
import { tagOf } from "./built-files.ts";
import type { Github } from "./github.ts";
import { imageOf } from "./image.ts";

/** A maintainer's own text above this line is kept. */
const marker = "<!-- The release workflow replaces everything below this line. -->";
const keyring = `/etc/apt/keyrings/${keyringName}`;

/** apt reads the repository with a temporary state, so that `apt upgrade` never installs a release outside a rollout. */
function installLines(url: string, channel: Channel, keyHash: string): string {
  return `(
set -e
umask 022
PATH=$PATH:/usr/sbin:/sbin
if ${discCheck.condition}; then echo "Error: ${discCheck.message}"; exit 1; fi
apt-get update || true
apt-get -o DPkg::Lock::Timeout=600 install -y ca-certificates
cd "$(mktemp -d -p /var/tmp)"
trap 'rm -r "$PWD"' EXIT
chown _apt .
/usr/lib/apt/apt-helper download-file ${url}/pool/${keyringName} "$PWD/key" SHA256:${keyHash}
install -D -m 644 key ${keyring}
echo "deb [signed-by=${keyring}] ${url} dists/${channel}/" >sources.list
set -- -o Dir::Etc::sourcelist="$PWD/sources.list" -o Dir::Etc::sourceparts=- -o Dir::State::lists="$PWD/lists" -o Dir::Cache="$PWD"
mkdir -p lists/partial
apt-get "$@" --error-on=any update
apt-get "$@" download microceph-mesh
apt-get -o DPkg::Lock::Timeout=600 install -y ./microceph-mesh_*.deb
)`;
}

function notesText(github: Github, channel: Channel, build: string, keyHash: string): string {
  const url = github.downloadUrl;
  const fenced = (lines: string): string => `\`\`\`sh\n${lines}\n\`\`\``;
  return [
    marker,
    `## Install\nThe channel \`${channel}\` has the build \`${build}\`. To install the channel's newest build, run these lines as root on each new machine with Debian 12, Debian 13 or Ubuntu 24.04. They leave no apt source behind. **If other people use your network**, first create \`/etc/default/microcephd\` with the line \`MICROCEPH_ADMISSION=approve\`.`,
    fenced(installLines(url, channel, keyHash)),
    `## Update a cluster\nA cluster that was created with a published package already announces the releases of \`stable\`. To have any other cluster announce this channel's releases, run these lines once, as root on one member. The key's SHA-256 hash is \`${keyHash}\`.`,
    fenced(
      [
        `/usr/lib/apt/apt-helper download-file ${url}/pool/${keyringName} "$PWD/${keyringName}" SHA256:${keyHash} &&`,
        `microceph update channel ${channel} --source ${url} --key ${keyringName}`,
      ].join("\n"),
    ),
    `## Contents\n- [releases.md](${url}/dists/${channel}/releases.md) lists the security fixes and the bundled packages.\n- The file \`microceph-stick_BUILD_amd64.img\` below installs a blank machine from a USB stick. To check the download, run \`sha256sum --check microceph-stick_*.sha256\`.\n- The S3 image is \`${imageOf(github, channel)}\`, for amd64.\n- The files \`sources_BUILD.tar.NN\` below hold the sources of the bundled Debian packages. A later build adds only the sources that have changed. To unpack the parts of one build, run \`cat sources_BUILD.tar.* | tar -x\`.`,
  ].join("\n\n");
}

/** Each tag describes the most stable channel in which it is the newest release. */
export async function updateNotes(github: Github, repository: Repository, keyHash: string): Promise<void> {
  const byTag = new Map(
    channels.flatMap((channel) => {
      const build = repository.newest(channel)?.version;
      return build === undefined ? [] : [[tagOf(build) ?? "", { channel, build }] as const];
    }),
  );
  for (const [tag, { channel, build }] of byTag) {
    const release = await github.release(tag);
    if (release === null) continue;
    const ownText = (release.body ?? "").split(marker)[0]?.trim();
    const body = `${ownText}\n\n${notesText(github, channel, build, keyHash)}`.trim();
    const status = channel === "stable" ? { prerelease: false, make_latest: "true" } : {};
    if (body !== release.body) await github.call("PATCH", `releases/${release.id}`, { body, ...status });
  }
}
