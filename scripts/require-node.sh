#!/bin/sh
# Exits with 3 unless the PATH has a Node.js that can run this checkout. The built programs check for themselves
# (src/start/main.ts).
if version=$(node --version 2>/dev/null); then
  number=${version#v}
  if [ "${number%%.*}" -ge 26 ]; then exit 0; fi
  found="$(command -v node) is $version"
else
  found="the PATH has no working node"
fi
echo "Error: MicroCeph Mesh needs Node.js 26 or later (https://nodejs.org/en/download), but $found [MISSING_PROGRAM]" >&2
exit 3
