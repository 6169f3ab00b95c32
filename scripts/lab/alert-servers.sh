#!/bin/sh
# Unpacks Debian's ntfy and the SMTP servers aiosmtpd and Exim for the tests of alerts, and prints their directory. Nothing is
# installed on the machine. The tests run them with the libraries and the Python of the lab's tree.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=scripts/lab/tree-tools.sh
. "$here/tree-tools.sh"

packages=ntfy,python3-aiosmtpd,exim4-daemon-light
servers=$trees/alert-servers

is_unpacked() { [ "$(cat "$servers/.packages" 2>/dev/null)" = "$packages" ]; }

if ! is_unpacked; then
  mkdir -p "$trees" 2>/dev/null && [ -w "$trees" ] ||
    fail NEEDS_ROOT 3 "the tests need ntfy and an SMTP server; root downloads them with: sh scripts/lab/alert-servers.sh"
  log=$trees/log-alert-servers
  exec 8>"$trees/.lock-tools"
  flock 8
fi
# Another test may have unpacked the servers while this one waited for the lock.
if ! is_unpacked; then
  bring_tools
  rm -rf --one-file-system "$servers"
  "$mmdebstrap" --variant=extract --mode=root --keyring="$keyring" --include="$packages" \
    --aptopt='Acquire::Check-Valid-Until "false"' trixie "$servers" "$(mirror_of trixie)" >"$log" 2>&1 ||
    stop_with_log "cannot download $packages"
  echo "$packages" >"$servers/.packages"
fi
echo "$servers"
