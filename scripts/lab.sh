#!/bin/sh
# npm run -s lab -- VERB …: see scripts/lab/lab-arguments.ts
set -eu
here=$(cd "$(dirname "$0")" && pwd)
# Only what starts a daemon needs it built: a lab can be looked at and stopped whatever the sources are like.
build=--without-build
starts=
verb=
releases=
before=
for word in "$@"; do
  case "$before:$word" in
    --ceph:20 | --ceph:18 | --ceph:16) releases="$releases $word" ;;
    *:--ceph=*) releases="$releases ${word#--ceph=}" ;;
    client:up) ;;
    client:exec) break ;;
    *:up | *:add | *:start)
      build=
      starts=yes
      ;;
    *:help | *:-h | *:--help) verb=help ;;
    *:--) break ;;
  esac
  before=$word
done
if [ -n "${MICROCEPH_LAB_DAEMON:-}" ]; then build=--without-build; fi
# shellcheck disable=SC2086
sh "$here/setup.sh" --quiet --without-packages $build >&2
# Halves the time that each command takes to start.
NODE_COMPILE_CACHE="$here/../node_modules/.cache/compile"
export NODE_COMPILE_CACHE
set -- node "$here/lab.ts" "$@"
if [ $# = 2 ] || [ "$verb" = help ]; then exec "$@"; fi
# Where no tree was ever made no lab is up: to say so takes none.
if [ -z "$starts" ] && ! ls -d "${MICROCEPH_LAB_TREES:-/var/cache/microceph-lab}"/ceph-*/usr >/dev/null 2>&1; then exec "$@"; fi
# shellcheck disable=SC2086
if [ -n "$releases" ]; then sh "$here/lab/tree.sh" $releases >/dev/null; fi
exec sh "$here/lab/in-tree.sh" "$@"
