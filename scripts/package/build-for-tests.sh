#!/bin/sh
# Runs package.sh with these arguments, unless its last result is still current. A build takes minutes, and
# `npm run verify` needs the same package for a dozen files.
set -eu
cd "$(dirname "$0")/../.."
case "${1:-}" in
  snap) name=microceph ;;
  image) name=microceph-s3 ;;
  *) name=microceph-mesh ;;
esac
stamp=dist/$name.built

# The package for another architecture takes its Node.js from dist/node, where scripts/download-node.ts puts it.
for architecture in $(echo "$*" | sed 's/--all/amd64 arm64/; s/--[a-z-]*//g; s/snap\|image//'); do
  [ "$architecture" = "$(dpkg --print-architecture)" ] || set -- "$@" --node "$architecture=$PWD/dist/node/$architecture"
done

# Prints the arguments, the sources, and the packages, which another build may have replaced.
describe_build() {
  echo "$*"
  git ls-tree HEAD | grep -v '[[:space:]]test$'
  stat -c '%n %s %y' dist/packages/"$name"_*
}
is_committed() { changes=$(git status --porcelain) && [ -z "$changes" ]; }

if [ -f "$stamp" ] && is_committed && describe_build "$@" | cmp -s - "$stamp"; then
  echo "package: dist/packages is up to date"
  exit 0
fi
rm -f "$stamp"
sh scripts/package.sh "$@" --allow-untested
if is_committed; then describe_build "$@" >"$stamp"; fi
