#!/bin/sh
# python-tasks.sh DIST DISK: checks that Python tasks work in the installation whose programs are in DIST.
# It runs on a member with OSDs, with the daemon's PATH. DISK is an empty disk for backups.
set -eu
dist=$1 disk=$2
work=$(mktemp -d /run/python-tasks-XXXXXX)
cd "$work"
exec >/dev/null

fails_with() { # TEXT COMMAND…
  text=$1
  shift
  if ! output=$("$@" 2>&1) && echo "$output" | grep -qF "$text"; then return; fi
  echo "$* did not fail with $text: $output" >&2
  return 1
}
describe() { (cd "$1" && stat -c '%n %F %u:%g %a %h' ./* && sha256sum file); }

# A task fails with this message only after its module has been imported.
for path in "$dist"/microceph_tasks/*/[a-z]*.py; do
  module=$(echo "${path#"$dist"/microceph_tasks/}" | sed 's/\.py$//; s,/,.,')
  fails_with "has no attribute 'absent'" env MICROCEPH_TASK_REQUEST='{}' sh "$dist/run-task.sh" "$module:absent"
done

set -x
microceph fs create tasks
mkdir files
ceph-fuse --client_fs tasks "$work/files" >/dev/null 2>&1 </dev/null
mkdir files/directory
head -c 5M /dev/urandom | tee image >files/directory/file
ln files/directory/file files/directory/link
# In the snap, a nested task restores the owner through libcephfs.
chown 1001:1002 files/directory/file
chmod 4750 files/directory/file
sync files/directory/file
original=$(describe files/directory)
microceph snapshot create fs:tasks before
microceph snapshot restore fs:tasks before directory --to copy
[ "$(describe files/copy)" = "$original" ]
fails_with '[NOT_FOUND]' microceph snapshot restore fs:tasks before absent

microceph pool create tasks-images --pg-num 4
rbd import --no-progress - tasks-images/disk <image
MICROCEPH_PASSPHRASE='a long passphrase' microceph backup target add usb "$disk"
# With `parts`, a task reads the image through Ceph's bindings. With `single`, restic starts a nested task.
for layout in parts single; do
  microceph backup target set usb --layout $layout
  microceph backup run
  microceph backup restore image:tasks-images/disk --as $layout
  [ "$(rbd export --no-progress tasks-images/$layout - | sha256sum)" = "$(sha256sum <image)" ]
  rbd rm --no-progress tasks-images/$layout
done
microceph backup restore fs:tasks --path directory
[ "$(describe files/restored-*/directory)" = "$original" ]
umount "$work/files"
