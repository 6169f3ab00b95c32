#!/bin/sh
# add-node.sh PREFIX: installs this machine's Node.js and npm into a prefix, such as /usr/local of a stock machine.
set -eu
node=$(sh "$(dirname "$0")/../../../scripts/lab/copy-node.sh")
npm=$(realpath "$(command -v npm)")
mkdir -p "$1/lib/node_modules"
cp -r "${node%/bin}/." "$1"
cp -r "${npm%/bin/*}" "$1/lib/node_modules/npm"
ln -s ../lib/node_modules/npm/bin/npm-cli.js "$1/bin/npm"
