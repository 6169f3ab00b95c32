#!/bin/sh
# Writes the keys that may sign Debian's archive to a file: keyring.sh FILE
# Ubuntu 22.04 lacks the keys of Debian 12 and 13, so the checkout has them. The machine's keyring adds later keys.
set -eu
machine=/usr/share/keyrings/debian-archive-keyring.gpg
mkdir -p "$(dirname "$1")"
{
  cat "$(dirname "$0")/archive-keys.gpg"
  [ ! -e $machine ] || cat $machine
} >"$1.$$"
chmod 644 "$1.$$"
mv "$1.$$" "$1"
