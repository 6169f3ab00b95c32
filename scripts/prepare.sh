#!/bin/sh
# npm runs this script after it has installed a checkout's dependencies, before `npm pack`, and twice during an
# installation from a Git URL. The setup builds only once.
set -eu
cd "$(dirname "$0")/.."
# The options of the running npm command must not apply to the setup's `npm ci`.
env -u npm_config_global -u npm_config_location -u npm_config_prefix -u npm_config_dry_run \
  -u npm_config_package_lock_only -u npm_config_allow_scripts sh scripts/setup.sh --quiet --without-packages >&2

# To prepare a global installation from a Git URL, npm links the package's final directory to this temporary clone. It
# would then unpack the package through that link, and delete it with the clone.
installed=${npm_config_global_prefix:-}/lib/node_modules/microceph-mesh
if [ -n "${_PACOTE_NO_PREPARE_:-}" ] && [ -h "$installed" ] && [ "$(readlink -f "$installed")" = "$(pwd -P)" ]; then
  rm "$installed"
  mkdir "$installed"
fi
