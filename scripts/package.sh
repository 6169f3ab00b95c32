#!/bin/sh
# npm run package [-- [--all | --architecture NAME…] [--distro-ceph] | snap [--lint] | image | stick [--package FILE]] [--node ARCHITECTURE=PATH…] [--allow-untested]: build what is given to others into dist/packages: see docs/install.md
set -eu
here=$(dirname "$0")
command -v dpkg-deb >/dev/null 2>&1 || {
  echo "Error: dpkg-deb is needed to build packages: apt-get install dpkg [MISSING_PROGRAM]" >&2
  exit 3
}
[ "${MICROCEPH_CHECK_LAYOUTS:-}" != 1 ] || command -v dpkg-source >/dev/null 2>&1 || {
  echo "Error: dpkg-source is needed to check the modules: apt-get install dpkg-dev [MISSING_PROGRAM]" >&2
  exit 3
}
sh "$here/setup.sh" --quiet --without-packages
case "${1:-}" in snap | image | stick)
  kind=$1
  shift
  exec node "$here/package-$kind.ts" "$@"
  ;;
esac
exec node "$here/package.ts" "$@"
