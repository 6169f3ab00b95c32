#!/bin/sh
# Prints the path of the Debian package that action.sh installs, and builds the package if necessary.
#   MICROCEPH_PACKAGE_DIR: a cache. A package in this directory is used as it is, and a new build is stored there.
set -eu
root=$(cd "$(dirname "$0")/.." && pwd)
cache=${MICROCEPH_PACKAGE_DIR:-}

package_in() { find "$1" -maxdepth 1 -name "microceph-mesh_*_$(dpkg --print-architecture).deb" 2>/dev/null | head -n 1; }

package=$(package_in "$cache")
if [ -z "$package" ]; then
  # The runner's Node.js belongs to the workflow, so a newer one exists only for this build.
  if ! sh "$root/scripts/require-node.sh" 2>/dev/null; then
    echo "microceph: downloading Node.js 26 for the build" >&2
    node=$(mktemp -d)
    trap 'rm -rf "$node"' EXIT
    DEBIAN_FRONTEND=noninteractive NEEDRESTART_SUSPEND=1 apt-get install -y -qq --no-install-recommends --no-upgrade \
      -o DPkg::Lock::Timeout=600 ca-certificates curl gpgv libatomic1 >/dev/null
    sh "$root/scripts/action-node.sh" "$node" >&2
    PATH=$node/bin:$PATH
  fi
  echo "microceph: building the package, which takes several minutes" >&2
  # The cluster serves one test run, so an untested series is better than none.
  sh "$root/scripts/package.sh" --allow-untested >&2
  package=$(package_in "$root/dist/packages")
  if [ -n "$cache" ]; then
    mkdir -p "$cache"
    cp "$package" "$cache/partial"
    mv "$cache/partial" "$cache/${package##*/}"
    # The runner's user empties its temporary directory after the job.
    if [ -n "${SUDO_UID:-}" ]; then chown -R "$SUDO_UID" "$cache"; fi
  fi
fi
realpath "$package"
