#!/bin/sh
# npm run freeze -- FORMAT COMMIT: see test/frozen/freeze.ts
set -eu
here=$(cd "$(dirname "$0")" && pwd)
sh "$here/setup.sh" --quiet --without-packages --without-build >&2
sh "$here/lab/released.sh" >&2
exec sh "$here/lab/in-tree.sh" --with-clients node "$here/../test/frozen/freeze.ts" "$@"
