#!/bin/sh
# Runs a program in a directory of CephFS (see cephfs-mount.ts). The caller has put this script into a mount namespace of
# its own. No other process therefore sees the script's mounts, and the mounts disappear when the script ends.
#   cephfs-mount.sh BASE CONF USER FS ROOT DIRECTORY PROGRAM [ARGUMENT…]
# MICROCEPH_MOUNT_KEY holds the key of USER. The exit code is that of the program, or 125 if the mount failed.
# If MICROCEPH_KERNEL_MOUNT is ro or rw, the kernel's client takes the place of ceph-fuse (see cephfs-kernel.sh).
# Otherwise, if MICROCEPH_SNAPSHOT_READER is the path of run-task.sh, backup/snapshot_mount.py takes that place.
# Descriptor 3 carries the messages of a Python task, so only the program inherits it.
set -u
base=$1 conf=$2 user=$3 fs=$4 root=$5 directory=$6 key=$MICROCEPH_MOUNT_KEY kernel=${MICROCEPH_KERNEL_MOUNT:-}
reader=${MICROCEPH_SNAPSHOT_READER:-}
shift 6
unset MICROCEPH_MOUNT_KEY
# The maximum number of times that the script checks whether the mount is ready. The checks take one minute in total.
patience=1200
program=
stopping=
trap 'stopping=yes; [ -z "$program" ] || kill -TERM "$program" 2>/dev/null' TERM INT HUP
# Survive SIGPIPE. The process that reads this script's output may have been killed, and the script must still unmount.
trap : PIPE

fail() {
  echo "cephfs-mount: $1" >&2
  exit 125
}
is_running() { kill -0 "$1" 2>/dev/null; }
# Enters a directory below the current one. A client can replace any component of the path with a symbolic link, which
# would lead to this host's files. Each step is checked afterwards, because a check before it could be outdated.
enter() {
  rest=$1/
  while [ -n "$rest" ]; do
    name=${rest%%/*} rest=${rest#*/} parent=$PWD
    case $name in '' | .) continue ;; esac
    if cd -P "./$name" 2>/dev/null && [ "$PWD" = "$parent/$name" ]; then continue; fi
    [ -L "$parent/$name" ] || fail "the directory $1 does not exist in $root"
    fail "$name in $root is a symbolic link instead of a directory; remove the link, and move the directory back"
  done
}
is_mounted() { if [ -n "$kernel" ]; then [ -e "$base/ready" ]; else mountpoint -q "$base/root"; fi; }
# After a crash, print the last line before the backtrace, because that line names the cause.
last_log_line() { sed '/^$/d; /Caught signal/,$d' "$base/log" | tail -n 1; }

[ -n "$kernel" ] || [ -c /dev/fuse ] || fail "/dev/fuse does not exist"
mount -n -t tmpfs -o size=1m,mode=700 none "$base" || fail "this process may not mount"
mkdir "$base/root" "$base/files"
printf '%s' "$key" >"$base/key"

if [ -n "$kernel" ]; then
  setpriv --pdeathsig TERM sh "${0%/*}/cephfs-kernel.sh" "$base" "$conf" "$user" "$fs" "$root" "$kernel" \
    >"$base/log" 2>&1 3>&- &
else
  # On SIGTERM, ceph-fuse closes its session. A session that is left open would block other clients' files for a minute.
  # Only root uses the mount, so ceph-fuse need not read the caller's groups from /proc for each request.
  # While a request waits for Ceph, neither ceph-fuse nor the requesting program can end, so SIGKILL follows SIGTERM.
  # timeout(1) could send it, but the snap may not run that program.
  # shellcheck disable=SC2016
  supervise='stop() {
      kill -TERM $!
      polls=0
      while kill -0 $! 2>/dev/null; do
        polls=$((polls + 1))
        [ $polls -le 300 ] || kill -KILL $!
        sleep 0.05
      done
      wait $!
      exit $?
    }
    "$@" &
    trap stop TERM
    wait $!'
  start() { setpriv --pdeathsig TERM sh -c "$supervise" sh setpriv --pdeathsig KILL "$@" >"$base/log" 2>&1 3>&- & }
  if [ -n "$reader" ]; then
    start env MICROCEPH_TASK_REQUEST='{}' sh "$reader" backup.snapshot_mount:serve
  else
    start ceph-fuse -f -c "$conf" --id "$user" --keyfile "$base/key" --client_fs "$fs" --client_mountpoint "$root" \
      --client_snapdir .snap --client_acl_type posix_acl --fuse_default_permissions=false \
      --fuse_set_user_groups=false --client_mount_timeout 30 --log_to_file=false --admin_socket "$base/socket" \
      --pid_file "$base/pid" --run_dir "$base" "$base/root"
  fi
fi
client=$!
polls=0
until is_mounted; do
  is_running "$client" || fail "$(last_log_line)"
  polls=$((polls + 1))
  if [ -n "$stopping" ] || [ "$polls" -gt "$patience" ]; then
    kill -KILL "$client"
    fail "no metadata server answered"
  fi
  sleep 0.05
done

# The program uses a bind mount. If the client exits early, every access through the bind mount fails.
# The client's mount point itself would instead look like an empty directory to the program.
(
  cd -P "$base/root" || fail "$root is not a directory"
  enter "$directory"
  mount -n --no-canonicalize --bind . "$base/files" || fail "could not bind the directory $directory in $root"
) || exit 125
status=143
if [ -z "$stopping" ]; then
  exec 4<&0
  (cd "$base/files" && exec setpriv --pdeathsig KILL "$@") <&4 4<&- &
  program=$!
  [ -z "$stopping" ] || kill -TERM "$program"
  # A signal interrupts `wait`.
  while :; do
    wait "$program"
    status=$?
    is_running "$program" || break
  done
  program=
fi

if [ -n "$kernel" ]; then
  kill -USR1 "$client" 2>/dev/null
  # The client limits its own wait for Ceph.
  while is_running "$client"; do sleep 0.05; done
  wait "$client" || fail "Ceph did not confirm the last changes: $(last_log_line)"
  exit "$status"
fi
is_running "$client" || fail "Ceph's client ended early: $(last_log_line)"
umount -n "$base/files" "$base/root" 2>/dev/null || kill -TERM "$client"
polls=0
while is_running "$client"; do
  polls=$((polls + 1))
  if [ "$polls" -gt "$patience" ]; then
    kill -KILL "$client"
    fail "Ceph did not confirm the last changes"
  fi
  sleep 0.05
done
wait "$client"
ending=$?
# This exit code means that the client was killed.
[ "$ending" -ne 137 ] || fail "Ceph did not confirm the last changes"
# ceph-fuse reports the changes that an eviction has discarded only in its log. close(2) and fsync(2) succeed, it exits
# with 0, and it opens a new session by itself when its blocklisting has expired.
if grep -Eq 'I was blocklisted|still has dirty|kick_requests_closed drop req' "$base/log"; then
  fail "Ceph did not confirm the last changes: the session was evicted"
fi
[ -z "$reader" ] || [ "$ending" -eq 0 ] || fail "the snapshot was not read completely: $(last_log_line)"
exit "$status"
