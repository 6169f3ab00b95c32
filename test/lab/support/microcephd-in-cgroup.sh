#!/bin/sh
# Starts microcephd in the control group that memory-limits.ts has prepared for this host.
set -eu
echo $$ >/dev/cgroup/cgroup.procs
exec "$(cd "${0%/*}/../../.." && pwd)/bin/microcephd" "$@"
