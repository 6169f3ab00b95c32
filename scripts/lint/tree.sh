#!/bin/sh
# Unpacks ruff, mypy and shellcheck into a small Debian tree beside the lab's trees, and prints the tree's path. Nothing
# is installed on the machine. The packages come from Debian 14, because older releases have no current ruff.
# Exit codes: 0 ready, 1 a step failed, 3 root or apt-get is needed.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=scripts/lab/tree-tools.sh
. "$here/../lab/tree-tools.sh"

packages=ruff,mypy,shellcheck
tree=$trees/linters
is_ready() { [ "$(cat "$tree/.packages" 2>/dev/null)" = "$packages" ]; }

if ! is_ready; then
  [ "$(id -u)" = 0 ] || fail NEEDS_ROOT 3 "ruff, mypy and shellcheck are missing. Run as root: sh scripts/lint/tree.sh"
  command -v apt-get >/dev/null 2>&1 || fail MISSING_PROGRAM 3 "there is no apt-get: the linters need Debian or Ubuntu"
  mkdir -p "$trees"
  exec 8>"$trees/.lock-tools"
  flock 8
fi
# Another run may have built the tree while this one waited for the lock.
if ! is_ready; then
  log=$trees/log-linters
  say "ruff, mypy and shellcheck for the tests: 200 MB in $tree"
  bring_tools
  rm -rf --one-file-system "$tree"
  "$mmdebstrap" --variant=extract --mode=root --keyring="$keyring" --include="$packages" \
    --aptopt='Acquire::Check-Valid-Until "false"' forky "$tree" "$(mirror_of forky)" >"$log" 2>&1 ||
    stop_with_log "cannot unpack the linters"
  echo "$packages" >"$tree/.packages"
fi
echo "$tree"
