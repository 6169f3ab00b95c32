#!/bin/sh
# Exits with 3 unless the PATH has a Node.js that can run this checkout. The built programs check for themselves
# (src/start/main.ts).
if version=$(node --version 2>/dev/null); then
  case $version in
    v26.[1-9][0-9]* | v2[7-9].* | v[3-9][0-9].*) exit 0 ;;
  esac
  found="$(command -v node) is $version"
else
  found="the PATH has no working node"
fi
echo "Error: MicroCeph Mesh needs Node.js 26.10 or later (https://nodejs.org/en/download), but $found [MISSING_PROGRAM]" >&2
exit 3
