#!/bin/sh
# Takes the place of the ceph-fuse process for cephfs-mount.sh: it mounts BASE/root with the kernel's client, and stays
# until the mount is no longer needed. It outlives a caller that is killed, because only a forced unmount frees the
# processes that wait for an unavailable cluster.
#   cephfs-kernel.sh BASE CONF USER FS ROOT ro|rw
# SIGUSR1 says that the program has ended. The exit code is then 0 only if Ceph has stored every change.
# SIGTERM says that the caller has died. Every later access to the mount then fails.
set -u
base=$1 conf=$2 user=$3 fs=$4 root=$5 mode=$6
# The maximum number of checks whether Ceph has confirmed the changes. They take one minute, or else ten seconds.
patience=1200
ending=
trap 'ending=${ending:-finished}' USR1
trap 'ending=abandoned patience=200' TERM HUP

# noshare: the mount has a session of its own, so forcing it off affects no other mount.
# recover_session=no: after an eviction every access fails, instead of continuing without the lost changes.
# acl: a kernel without access control lists must refuse, because a copy would lack them.
# nopoolperm: the test of the key's permissions is a write, which a full pool refuses.
options=name=$user,secretfile=$base/key,conf=$conf,mds_namespace=$fs,ms_mode=prefer-secure,mount_timeout=30
options=$options,noshare,recover_session=no,acl,nopoolperm,snapdirname=.snap,nosuid,nodev
# Each change waits for Ceph. Cached writes could take minutes to flush, and could use up the memory that this host's
# OSDs need to store them.
[ "$mode" = ro ] || options=$options,wsync,nopagecache

# `mount -t ceph` would prefer the helper of an installed ceph-common, which may be too old to read the key.
setpriv --pdeathsig KILL mount.ceph ":$root" "$base/root" -n -o "$mode,$options" >"$base/helper" 2>&1 || {
  echo "ceph-fuse is not installed, and the kernel's CephFS client failed: $(tail -n 1 "$base/helper")"
  exit 1
}
mountpoint -q "$base/root" || exit 1
: >"$base/ready"

# A signal interrupts `wait`.
while [ -z "$ending" ]; do
  sleep 1 &
  wait $!
done

force_off() {
  umount -n --no-canonicalize --force "$base/root"
  # The caller's bind mount keeps the connection open while the kernel closes the session. A session that is left open
  # would block other clients' files for a minute.
  sleep 1
  echo "$1"
  exit 1
}

# syncfs(2) reports a change that was lost. The second command asks the metadata server, and fails after an eviction.
(sync --file-system "$base/root" && stat --cached=never "$base/root" >/dev/null) &
confirmation=$!
polls=0
while kill -0 "$confirmation" 2>/dev/null; do
  polls=$((polls + 1))
  [ "$polls" -le "$patience" ] || force_off "no answer came in time"
  sleep 0.05
done
wait "$confirmation" || force_off "the connection to Ceph was lost"
[ "$ending" = finished ] || force_off "the mount was abandoned"
# With nothing left to write, this waits for Ceph no longer than mount_timeout.
umount -n --no-canonicalize "$base/files" "$base/root" || umount -n --no-canonicalize --force "$base/root"
exit 0
