#!/bin/sh
# Run by npm when it installs this package from its repository: what is installed are the built programs, which need
# the pinned Node alone. The setup of a checkout does without: it builds once it has looked whether that Node runs here.
set -eu
cd "$(dirname "$0")/.."
if [ "${npm_config_global:-}" != true ]; then exec sh scripts/run.sh scripts/build.ts --quiet; fi

# With --global npm brings only what the programs need to run, and brings it while this runs: the rest has a folder of
# its own.
work=$(mktemp -d)
trap 'rm -rf "$work"' EXIT
trap 'exit 1' HUP INT TERM
tar -c --exclude=./node_modules --exclude=./.git . | tar -x -C "$work"
# The build names itself after the commit.
if [ -e .git ]; then ln -s "$PWD/.git" "$work/.git"; fi
export npm_config_global=false npm_config_prefix= npm_config_location=project
(cd "$work" && npm ci --include=dev --ignore-scripts --no-audit --no-fund --loglevel=error && sh scripts/run.sh scripts/build.ts --quiet)
rm -rf dist
cp -r "$work/dist" dist
# npm has linked its global folder to this one, which it deletes in the end, and would install through that link. What
# it had put there before, the pinned Node, went with that.
installed=${npm_config_global_prefix:-}/lib/node_modules/microceph-mesh
if [ -h "$installed" ] && [ "$(readlink -f "$installed")" = "$(pwd -P)" ]; then
  rm "$installed"
  cd "$work"
  # npm may still be unpacking Node's headers there: only steps that succeed whoever comes first.
  for file in node_modules/node-linux-*/bin/node node_modules/node-linux-*/package.json node_modules/node-linux-*/LICENSE; do
    mkdir -p "$installed/${file%/*}"
    cp "$file" "$installed/$file.new"
    mv -f "$installed/$file.new" "$installed/$file"
  done
fi
