#!/bin/sh
# run-task.sh TASK: runs a task with the Python interpreter that has Ceph's bindings, which is the one that runs `ceph`.
set -eu
export PYTHONUTF8=1 PYTHONDONTWRITEBYTECODE=1
set -- "${0%/*}/run_task.py" "$1"
if ceph=$(command -v ceph); then
  if [ -f "${ceph%/*}/../manifest.json" ]; then
    # The launcher in a bundled runtime sets the paths of that runtime's Python and plugins.
    eval "$(grep '^export ' "$ceph")"
    exec "${PYTHONHOME:?}/bin/python3" "$@"
  fi
  read -r interpreter <"$ceph"
  # shellcheck disable=SC2086 # The line may contain an option.
  case $interpreter in '#!'*python*) exec ${interpreter#??} "$@" ;; esac
fi
exec /usr/bin/python3 "$@"
