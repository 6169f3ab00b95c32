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

# Test runs that start together would otherwise delete each other's builds.
exec 9<"$0"
flock 9
for commit in $older $latest; do
  directory=$root/dist/released/$(printf %.7s "$commit")
  if [ -f "$directory/dist/.built" ]; then continue; fi
  if ! git -C "$root" cat-file -e "$commit^{commit}" 2>/dev/null; then
    echo "Error: the released commit $commit is not in this checkout's history. Run: git fetch --unshallow [MISSING_PROGRAM]" >&2
    exit 3
  fi
  rm -rf "$directory"
  mkdir -p "$directory"
  git -C "$root" archive "$commit" | tar -x -C "$directory"
  ln -s "$root/node_modules" "$directory/node_modules"
  sh "$directory/scripts/run.sh" "$directory/scripts/build.ts" --quiet
done
