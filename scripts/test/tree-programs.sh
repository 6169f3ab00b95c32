#!/bin/sh
# For a machine that cannot mount the lab's tree: writes launchers for the tree's programs that unit tests and
# simulations run, and prints their directory. Each launcher uses the tree's dynamic loader and libraries.
set -eu
root=$(cd "$(dirname "$0")/../.." && pwd)
tree=$(sh "$root/scripts/lab/tree.sh")
loader=$(echo "$tree"/usr/lib/*-linux-gnu/ld-linux-*.so.*)
libraries=${loader%/*}
launchers=$root/dist/tree-programs
mkdir -p "$launchers"
for program in bin/etcd bin/etcdctl bin/etcdutl bin/crushtool bin/osdmaptool sbin/cryptsetup; do
  [ -x "$tree/usr/$program" ] || continue
  printf '#!/bin/sh\nexec "%s" --library-path "%s" "%s" "$@"\n' \
    "$loader" "$libraries:$libraries/ceph" "$tree/usr/$program" >"$launchers/${program#*/}"
  chmod +x "$launchers/${program#*/}"
done
echo "$launchers"
