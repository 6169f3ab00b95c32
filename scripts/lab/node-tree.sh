#!/bin/sh
# Within a node: give it the programs of a tree (tree.sh) and, in its /etc, the files of its own: node-tree.sh NODE_DIR TREE
# Done again in a running node it is what an upgrade of packages does: who runs goes on with what it has.
set -eu
dir=$1
tree=$2
mount --bind "$tree/usr" /usr
mount --bind "$tree/etc" /etc
mount --bind "$dir/etc/ceph" /etc/ceph
# The users that the Debian package creates. A file that is mounted already is replaced, not overwritten.
id=64990
for file in passwd group; do cp "$tree/etc/$file" "$dir/etc/$file.new"; done
for user in microceph-daemon microceph-gateway; do
  echo "$user:x:$id:$id::/nonexistent:/usr/sbin/nologin" >>"$dir/etc/passwd.new"
  echo "$user:x:$id:" >>"$dir/etc/group.new"
  id=$((id + 1))
done
for file in passwd group; do mv "$dir/etc/$file.new" "$dir/etc/$file"; done
for file in passwd group hosts hostname resolv.conf machine-id; do
  mount --bind "$dir/etc/$file" "/etc/$file"
done
