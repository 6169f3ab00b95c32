#!/bin/sh
# Prints the directory with the Kubernetes programs that the long tests run. Debian has no API server, so the programs
# come from conda-forge, unless the directory has them already. Nothing is installed on the machine.
# Exit codes: 0 ready, 1 the download failed, 3 root or a conda client is needed.
set -eu
here=$(cd "$(dirname "$0")" && pwd)
# shellcheck source=scripts/lab/tree-tools.sh
. "$here/tree-tools.sh"

version=1.34
prefix=$trees/kubernetes-$version
is_ready() {
  for program in kube-apiserver kube-controller-manager kubectl; do [ -x "$prefix/bin/$program" ] || return 1; done
}

if ! is_ready; then
  mkdir -p "$trees" 2>/dev/null && [ -w "$trees" ] ||
    fail NEEDS_ROOT 3 "Kubernetes is missing. Run as root: sh scripts/lab/kubernetes.sh"
  leave_tree "$@"
  exec 7>"$trees/.lock-kubernetes"
  flock 7
fi
# Another test may have downloaded the programs while this one waited for the lock.
if ! is_ready; then
  client=$(command -v micromamba || command -v conda) ||
    fail MISSING_PROGRAM 3 "Kubernetes is missing. Install micromamba or conda, or copy kube-apiserver, kube-controller-manager and kubectl to $prefix/bin"
  log=$trees/log-kubernetes
  say "Kubernetes $version for the tests: 600 MB in $prefix"
  rm -rf --one-file-system "$prefix.new"
  "$client" create --yes --prefix "$prefix.new" --override-channels --channel conda-forge \
    "kubernetes-server=$version" "kubernetes-client=$version" >"$log" 2>&1 || stop_with_log "cannot download Kubernetes"
  rm -rf --one-file-system "$prefix"
  mv "$prefix.new" "$prefix"
fi
echo "$prefix/bin"
