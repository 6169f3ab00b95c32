#!/bin/sh
# Gives an unprivileged user access to a daemon's files, and then executes the daemon as that user:
#   drop-privileges.sh NAME=VALUE... PROGRAM ARGUMENT...
# A unit's run.sh executes this script as root before every start. The environment holds the fields of `Account`
# (runner.ts), with one item of a list per line, and also `unit_directory` and `program` (the path of PROGRAM).
#
# If the daemon cannot run as that user, it runs as root, and the file `root-reason` in the unit's directory says why.
# That decision must never depend on anything that the user controls. Otherwise a compromised daemon could have
# itself restarted as root.
# shellcheck disable=SC2086,SC2154
set -uf
IFS='
'
# File access is tested under a user ID that Debian reserves, and not under the daemon's user ID. A compromised daemon
# could kill or trace a test process of its own user, and so force the fallback to root.
test_uid=65533

# Sets `reason` and fails.
refuse() {
  reason=$1
  return 1
}

# Runs a command with the daemon's group and capabilities.
as_test_user() {
  setpriv --reuid=$test_uid $privileges "$@"
}

check_user() {
  [ "$(id -u)" = 0 ] || refuse "microcephd does not run as root" || return
  uid=$(id -u "$user" 2>/dev/null) && gid=$(id -g "$user") || refuse "the user $user does not exist" || return
  granted=
  for capability in $capabilities; do
    # In a container, root itself may lack the capability.
    if setpriv --inh-caps="+$capability" true 2>/dev/null; then granted=$granted,+$capability; fi
  done
  privileges="--regid=$gid$IFS--clear-groups$IFS--no-new-privs"
  if [ -n "$granted" ]; then privileges="$privileges$IFS--inh-caps=${granted#,}$IFS--ambient-caps=${granted#,}"; fi
  as_test_user true || refuse "this system does not let a process change its user"
}

check_paths() {
  real_home=$(cd -P "$home" && pwd) || refuse "$home is missing" || return
  # shellcheck disable=SC2016
  denied=$(as_test_user sh -c 'for path; do [ -r "$path" ] || { echo "$path"; break; }; done' sh \
    "${home%/*}/." "${real_home%/*}/." $program $reads)
  [ -z "$denied" ] || refuse "the user $user cannot read ${denied%/.}"
}

# Sets `devices` to the block devices that symbolic links in the home directory point to. The daemon can create links
# there too, so links that the daemon's user owns are ignored.
find_devices() {
  devices=
  [ -n "$writable" ] || return 0
  untrusted=$uid
  # If the daemon's user owns the home directory itself, an administrator must have run `chown -R`, which also changes
  # the owner of root's links. In that case the links that the daemon's user owns are trusted.
  if [ "$(stat -c %u "$real_home")" = "$uid" ]; then untrusted=$test_uid; fi
  links=$(find "$real_home" -mindepth 1 -maxdepth 1 -type l ! -uid "$untrusted")
  for link in $links; do
    target=$(readlink -e "$link") || continue
    if [ -b "$target" ]; then
      case "$IFS$devices$IFS" in *"$IFS$target$IFS"*) ;; *) devices=$devices$IFS$target ;; esac
    elif [ "${target%/*}" != "$real_home" ]; then
      refuse "$link points outside the daemon's directory" || return
    fi
  done
}

# Bind-mounts a device node that the daemon's user can open over the node of each device. The mounts exist only in this
# process's own mount namespace. The host's device nodes stay unchanged, so udev has no permissions to reset, and the
# user's access ends with the process.
cover_devices() {
  nodes=$unit_directory/devices
  mkdir -p "$nodes" && mount -n -t tmpfs -o mode=700,size=64k,dev,nosuid,noexec devices "$nodes" ||
    refuse "this system does not allow a private mount for the daemon's disks" || return
  for device in $devices; do
    numbers=$(stat -c '0x%t:0x%T' "$device")
    node=$nodes/$numbers
    mknod -m 660 "$node" b "${numbers%:*}" "${numbers#*:}" && chgrp "$gid" "$node" &&
      mount -n --bind "$node" "$device" || refuse "this system does not allow a private device node for $device" || return
  done
}

# The daemon may read everything in its home directory, and change nothing. Files that microcephd writes later inherit
# the group.
share_home() {
  chown -RhP "0:$gid" "$real_home"
  chmod -R g+rX,g-w "$real_home"
  chmod 2750 "$real_home"
}

# Runs `find`, and ignores its errors about files that vanish meanwhile, such as temporary files of microcephd.
find_remaining() {
  errors=$(LC_ALL=C find "$@" 2>&1) && return
  [ -n "$errors" ] && ! printf '%s\n' "$errors" | grep -v ': No such file or directory$' >&2
}

# Gives the daemon's user everything in its home directory, except `root_files`, `shared_files` and symbolic links. The
# daemon cannot replace those exceptions, because the directory itself stays owned by root and has the sticky bit. The
# directory's final group and mode are set last. If the first run is interrupted, the next run therefore finds the old
# mode and repeats all steps.
hand_over_home() {
  set -- -type l -o -name '.*'
  for name in $root_files $shared_files; do set -- "$@" -o -path "./$name"; done
  if [ "$(stat -c %u:%g:%a .)" = "0:$gid:3770" ]; then
    # Tools that ran as root may have left files behind, which are now given to the daemon's user. A file with several
    # hard links is skipped, because the user could have created a hard link to a file that it must not own.
    find . -mindepth 1 \( "$@" \) -prune -o \( -type d -o -links 1 \) ! -uid "$uid" \
      -execdir chown -h "$uid:$gid" {} +
  else
    find_remaining . -mindepth 1 \( "$@" \) -prune ! -uid "$untrusted" -execdir chown -h 0 {} + || return
    find_remaining . -mindepth 1 \( "$@" \) -prune -o -execdir chown -h "$uid:$gid" {} + || return
  fi
  for name in $root_files; do share_file "$name" 640; done
  for name in $shared_files; do share_file "$name" 660; done
  chown "0:$gid" . && chmod 3770 .
}

share_file() {
  if [ "$(stat -c %u "$1" 2>/dev/null)" = 0 ] && ! [ -h "$1" ]; then chgrp "$gid" "$1" && chmod "$2" "$1"; fi
}

# Creates the daemon's output directories and log files, and deletes stale files. Changing the owner of these paths is
# safe, because only root can write to their parent directories. Stale files may be in a directory that the daemon can
# write to, but they are only unlinked.
prepare_outputs() {
  for entry in $directories; do
    mode=${entry%% *} entry=${entry#* }
    owner=${entry%% *} path=${entry#* }
    # If the directory cannot be created, for example on a full disk, skip it instead of running the daemon as root.
    mkdir -p "$path" || continue
    chown "$owner" "$path" && chmod "$mode" "$path" || refuse "the owner of $path cannot be changed" || return
  done
  for entry in $logs; do
    path=${entry#* }
    [ -e "$path" ] || install -m "${entry%% *}" /dev/null "$path"
    chown -h "$uid:$gid" "$path"
  done
  rm -f -- $stale_files
  return 0
}

# Prints a path with this process's ID in place of `$pid`. The daemon gets the same ID, because this script ends with
# `exec`.
with_pid() {
  case $1 in
    *\$pid*) printf '%s\n' "${1%\$pid*}$$${1##*\$pid}" ;;
    *) printf '%s\n' "$1" ;;
  esac
}

# Creates the daemon's PID file and the symbolic link to its socket. Both paths are listed in the file `run-files`, so
# that supervise.sh deletes them when the daemon has exited. A compromised daemon could have put a symbolic link at
# either path, so each file is created elsewhere and then renamed into place. A failure here does not keep the daemon
# from starting.
create_run_files() {
  link=$(with_pid "${link_path-}") new=$unit_directory/.run-file
  printf '%s\n' ${pid_file-} $link >"$unit_directory/run-files" && rm -f "$new" || return
  if [ -n "${pid_file-}" ]; then echo $$ >"$new" && chmod 644 "$new" && mv -fT "$new" "$pid_file"; fi
  if [ -n "$link" ]; then ln -sfT "$(with_pid "$link_target")" "$new" && mv -fT "$new" "$link"; fi
}

prepare_home() {
  if [ -n "$writable" ]; then (cd "$real_home" && hand_over_home); else share_home; fi &&
    [ "$(stat -c %g "$real_home")" = "$gid" ] || refuse "the owner of $home cannot be changed"
}

main() {
  if check_user && check_paths && find_devices; then
    if [ -n "$devices" ] && [ -z "${has_private_mounts-}" ]; then
      # With slave propagation, an unmount on the host also applies in the new namespace. The namespace therefore keeps
      # no file system busy.
      if unshare --mount --propagation slave true; then
        has_private_mounts=1 exec unshare --mount --propagation slave /bin/sh "$0" "$@"
      fi
      reason="this system does not allow a mount namespace for the daemon's disks"
    elif { [ -z "$devices" ] || cover_devices; } && prepare_outputs && prepare_home; then
      rm -f "$unit_directory/root-reason"
      create_run_files
      exec setpriv --reuid="$uid" $privileges env -i $extra_env "$@" $extra_args
    fi
  fi
  echo "$reason" >"$unit_directory/root-reason"
  echo "The daemon runs as root, because $reason." >&2
  exec env -i "$@"
}

# All work happens in `main`, which is called last. The shell has thus read the whole script before it does any work,
# and an upgrade can replace this file at any time.
main "$@"
exit
