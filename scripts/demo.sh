#!/bin/sh
# npm run demo [-- --nodes N] [-- --name LAB]: see scripts/demo.ts
set -eu
here=$(cd "$(dirname "$0")" && pwd)
with=
if [ "$(id -u)" = 0 ]; then with=--with-samba; fi
# The resolver needs the npm packages. The tree and the product are then built side by side.
sh "$here/setup.sh" --quiet --without-packages --without-build
sh "$here/lab/tree.sh" $with >/dev/null &
tree=$!
sh "$here/setup.sh" --quiet --without-packages
wait "$tree"
NODE_COMPILE_CACHE="$here/../node_modules/.cache/compile"
export NODE_COMPILE_CACHE
# Without root, demo.ts runs in a network namespace, so a second program opens the page's port on this machine.
MICROCEPH_DEMO_RESULT=$(mktemp)
export MICROCEPH_DEMO_RESULT
trap 'rm -f "$MICROCEPH_DEMO_RESULT"' EXIT
trap 'exit 130' INT TERM
sh "$here/lab/in-tree.sh" node "$here/demo.ts" "$@"
node "$here/demo/open-page.ts" "$MICROCEPH_DEMO_RESULT"
