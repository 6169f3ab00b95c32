#!/bin/sh
# npm run soak -- [--minutes M] [--seed S] [--faults A,B]: see test/soak/main.ts
set -eu
here=$(cd "$(dirname "$0")" && pwd)
sh "$here/setup.sh" --quiet --without-packages >&2
exec sh "$here/lab/in-tree.sh" --with-clients node "$here/../test/soak/main.ts" "$@"
