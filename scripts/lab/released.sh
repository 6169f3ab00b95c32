#!/bin/sh
# Builds every released version of the product from this repository's history, with the installed npm packages. The
# upgrade tests start from these builds, which are in dist/released/COMMIT.
#   released.sh [--latest]   with --latest, builds only the latest release
# Exit codes: 0 all are built, 1 a build failed, 3 the history is missing.
set -eu
root=$(cd "$(dirname "$0")/../.." && pwd)

# test/lab/support/released.ts has the same list.
older='b3edead5a23e17f42c4c3bf42128a3cee15a6e9a d72783f752b88eeae5936cf7a8ebae6d2bc3e242
9f8c85468c185e27a78b4c1239b923f0d2bfbc45 6fb895626ceee0b24df0113757e49f3b3718ae0c
ab3db65b237bebe3a797cdc213e1493d7f5c281e'
latest=8dd77957139074f9c0c2cd8fb61bb06d23b06f72
if [ "${1:-}" = --latest ]; then older=; fi

sh "$root/scripts/require-node.sh"
# Test runs that start together would otherwise delete each other's builds.
exec 9<"$0"
flock 9
build() { # COMMIT DIRECTORY
  if ! git -C "$root" cat-file -e "$1^{commit}" 2>/dev/null; then
    echo "Error: the released commit $1 is not in this checkout's history. Run: git fetch --unshallow [MISSING_PROGRAM]" >&2
    exit 3
  fi
  rm -rf "$2"
  mkdir -p "$2"
  git -C "$root" archive "$1" | tar -x -C "$2"
  ln -s "$root/node_modules" "$2/node_modules"
  node "$2/scripts/build.ts" --quiet
}

for commit in $older $latest; do
  directory=$root/dist/released/$(printf %.7s "$commit")
  [ -f "$directory/dist/.built" ] || build "$commit" "$directory"
  # The launchers of these releases search only npm packages for Node.js, so the host's Node.js is added to their list.
  # shellcheck disable=SC2016
  sed -i 's|/bin/node; do$|/bin/node "$(command -v node)"; do|' "$directory"/bin/*
done
