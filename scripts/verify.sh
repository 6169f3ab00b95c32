#!/bin/sh
# npm run verify [-- OPTION… FILE…]: see scripts/verify/options.ts
set -eu
here=$(cd "$(dirname "$0")" && pwd)
sh "$here/setup.sh" --quiet --without-packages --without-build >&2
exec node "$here/verify.ts" "$@"
