#!/bin/sh
# released-node-modules.sh CLONE NODE: installs the npm packages of a released commit. The releases up to 0.4.0 take their
# Node.js from an optional dependency. That dependency is not downloaded, and the binary NODE takes its place.
set -eu
cd "$1"
npm pkg delete optionalDependencies
npm install --ignore-scripts --loglevel=error
git checkout --quiet .
install -D "$2" "node_modules/node-linux-$("$2" --print process.arch)/bin/node"
# With this stamp, the release's setup does not install the packages again.
sha256sum package-lock.json | cut -d ' ' -f 1 >node_modules/.microceph-setup
