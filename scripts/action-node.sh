#!/bin/sh
# action-node.sh DIRECTORY: unpacks the Node.js project's newest build of Node.js 26 into this empty directory, after
# checking its signature. download-node.ts does the same for the packages, but itself needs Node.js 26.
# MICROCEPH_NODE_MIRROR replaces https://nodejs.org/dist, and MICROCEPH_NODE_KEYRING the address of the release keys.
set -eu
cd "$1"
release=${MICROCEPH_NODE_MIRROR:-https://nodejs.org/dist}/latest-v26.x
keys=${MICROCEPH_NODE_KEYRING:-https://github.com/nodejs/release-keys/raw/HEAD/gpg-only-active-keys/pubring.kbx}
platform=$(dpkg --print-architecture | sed 's/amd64/x64/; s/ppc64el/ppc64le/')

download() { curl --fail --silent --show-error --location --retry 3 --output "$1" "$2"; }

download keyring.kbx "$keys"
download checksums.asc "$release/SHASUMS256.txt.asc"
gpgv --homedir . --keyring ./keyring.kbx --output checksums checksums.asc
line=$(grep "  node-v26\.[0-9.]*-linux-$platform\.tar\.gz\$" checksums)
archive=${line##* }
download "$archive" "$release/$archive"
echo "$line" | sha256sum --check --quiet
tar -xz --no-same-owner --strip-components=1 -f "$archive"
