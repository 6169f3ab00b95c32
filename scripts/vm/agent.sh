#!/bin/bash
# Runs the commands that arrive on a virtual machine's control port, concurrently and as root (guest-agent.ts is the
# other end). A request is a line "ID BASE64(command)". A reply is a line "ID EXITCODE BASE64(output)".
# The agent powers the machine off when the host disconnects. With --persistent it waits for the next connection.
export PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/snap/bin HOME=/root LANG=C.UTF-8
for word in $(cat /proc/cmdline); do
  case "$word" in
    hostname=*) hostname "${word#hostname=}" ;;
    path=*) PATH=${word#path=}:$PATH ;;
  esac
done
ip link set lo up
for name in /sys/class/virtio-ports/*/name; do
  if [ "$(cat "$name")" = control ]; then
    port=${name%/name}
    port=/dev/${port##*/}
  fi
done

answer() { # ID BASE64
  # The output goes to a file, because a background process of the command would keep a pipe open.
  output=/run/.agent-$1
  setsid bash -c "$(base64 -d <<<"$2")" </dev/null >"$output" 2>&1 3>&-
  reply="$1 $? $(head -c 1000000 "$output" | base64 -w0)"
  rm -f "$output"
  # The first newline ends any reply that a disconnection cut short.
  { flock 4 && printf '\n%s\n' "$reply" >&3; } 4>/run/.agent.lock
}

exec 3<>"$port"
# A write to the port blocks until the host is connected, and a read ends when the host disconnects.
while { flock 4 && echo >&3; } 4>/run/.agent.lock; do
  while read -r id text <&3; do
    if [ -n "$id" ]; then answer "$id" "$text" & fi
  done
  [ "${1:-}" = --persistent ] || break
done
exec /bin/busybox poweroff -f
