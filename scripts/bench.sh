#!/bin/sh
# npm run bench -- NAME… [--runs N] [--aims] [--json FILE]: see test/bench/main.ts
set -eu
here=$(cd "$(dirname "$0")" && pwd)
sh "$here/setup.sh" --quiet --without-packages >&2
# This one boots machines of its own, with this machine's debootstrap.
if [ "${1:-}" = package ]; then
  [ -n "${MICROCEPH_TRIAL_DEB:-}" ] || sh "$here/package.sh" >&2
  exec node "$here/../test/bench/main.ts" "$@"
fi
# This one needs the machine's podman.
if [ "${1:-}" = image ]; then exec node "$here/../test/bench/main.ts" "$@"; fi
case " $* " in *" backup "* | *" backup-scan "*) sh "$here/lab/released.sh" --latest >&2 ;; esac
# Samba, ganesha, restic and Chromium are among the programs that only tests use.
case " $* " in *" shares"* | *" backup"* | *" everyday "* | *" page "* | *" rest"*) with=--with-clients ;; *) with= ;; esac
exec sh "$here/lab/in-tree.sh" $with node "$here/../test/bench/main.ts" "$@"
