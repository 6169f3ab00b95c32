#!/bin/sh
# Prints the URI of this machine's mirror of a Debian suite, or else Debian's own address: mirror.sh SUITE
# Other vendors also name their repositories "debian", so the Origin of the suite's Release file decides.
set -eu
case $1 in
  *-security) archive=debian-security ;;
  *) archive=debian ;;
esac
public=http://deb.debian.org/$archive/
work=$(mktemp -d)
trap 'rm -r "$work"' EXIT

# shellcheck disable=SC2016 # apt-get expands the field.
sources=$(apt-get indextargets --no-release-info --format '$(REPO_URI)' 'Created-By: Packages')
for uri in $(echo "$sources" | grep "/$archive/\$" | uniq); do
  [ "$uri" != "$public" ] || break
  rm -f "$work/release"
  if /usr/lib/apt/apt-helper -o APT::Sandbox::User=root download-file "${uri}dists/$1/InRelease" "$work/release" \
    >/dev/null 2>&1 && grep -Eqx 'Origin: Debian( Backports)?' "$work/release"; then
    echo "$uri"
    exit
  fi
done
echo "$public"
