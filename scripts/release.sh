#!/bin/sh
# npm run release [-- OPTION…]: see scripts/release.ts
set -eu
here=$(dirname "$0")
for pair in gpg:gpg gpg-agent:gpg-agent gpgv:gpgv dpkg-deb:dpkg; do
  command -v "${pair%%:*}" >/dev/null 2>&1 || {
    echo "Error: a release needs the program ${pair%%:*}. Run: apt-get install ${pair#*:} [MISSING_PROGRAM]" >&2
    exit 3
  }
done
sh "$here/setup.sh" --quiet --without-packages --without-build
# Two releases at once would each delete the other's files as unused.
mkdir -p "$here/../dist"
exec flock "$here/../dist/.release.lock" node "$here/release.ts" "$@"
