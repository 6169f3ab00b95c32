#!/bin/sh
# Fetch what apt-get would install side by side (one after the other takes three times as long), and say how much it is:
# fetch-packages.sh ARCHIVES PACKAGE…
# APT_CONFIG says of which system. Runs inside a tree, too, and needs nothing beside it.
set -eu
archives=$1
shift
list=$(mktemp)
trap 'rm -f "$list"' EXIT
# The largest first: the rest is fetched beside them.
# apt would print MD5 sums, and none at all for security updates, which would shift the arguments of apt-helper.
apt-get -qq -o Acquire::ForceHash=SHA256 --print-uris -y --no-install-recommends install "$@" |
  sed -n "s/^'\([^']*\)' \([^ ]*\) \([0-9]*\) \(.*\)$/\1 \2 \3 \4/p" | sort -k 3,3nr >"$list"
awk '{ bytes += $3 } END { print "FETCHING " NR, bytes }' "$list"
while read -r uri file _ hash; do echo "$uri $archives/$file $hash"; done <"$list" |
  xargs -r -P 6 -n 12 /usr/lib/apt/apt-helper -qq -o APT::Sandbox::User=root download-file
