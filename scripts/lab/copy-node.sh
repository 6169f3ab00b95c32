#!/bin/sh
# Copies the host's Node.js into the checkout, and prints the directory of the binary. The original can be out of reach,
# because the lab's tree covers /usr, a virtual machine covers /tmp, and other users cannot read a home directory.
set -eu
cache=$(cd "$(dirname "$0")/../.." && pwd)/node_modules/.cache/host-node
# The PATH may only have a link, or a version manager's wrapper.
node=$(node --print process.execPath)
copy=$cache/$(stat -c %s-%Y "$node")
mkdir -p "$cache"
exec 9<"$cache"
flock 9
if [ ! -d "$copy" ]; then
  rm -rf "$cache/new"
  install -D -p -t "$cache/new/bin" "$node"
  # conda's build finds its shared libraries relative to the binary.
  ldd "$node" | sed -n 's|.* => \(.*/bin/\.\./lib/.*\) (0x.*|\1|p' | xargs -r -d '\n' install -D -t "$cache/new/lib"
  mv "$cache/new" "$copy"
fi
echo "$copy/bin"
