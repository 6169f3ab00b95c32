# What the trials of all packages share: a clean tree of Debian that boots as a machine, and counted checks.
# Sourced with $root set to the checkout. The tree is below $MICROCEPH_TRIAL (/var/tmp), and removed at the end.
passed=0
failed=0

say() { echo "trial: $*"; }
check() { # WHAT COMMAND…
  what=$1
  shift
  if "$@" >"$work/said" 2>&1; then
    passed=$((passed + 1))
    say "ok: $what"
  else
    failed=$((failed + 1))
    say "FAILED: $what"
    sed 's/^/    /' "$work/said" | tail -60
    return 1
  fi
}

[ "$(id -u)" = 0 ] || {
  echo "Error: a tree of Debian is made by root [MISSING_ROOT]" >&2
  exit 3
}
command -v debootstrap >/dev/null 2>&1 || {
  say "installing debootstrap"
  apt-get install -y --no-install-recommends debootstrap >/dev/null || exit 3
}
work=$(mktemp -d "${MICROCEPH_TRIAL:-/var/tmp}/microceph-trial-XXXXXX")
tree=$work/tree
trap 'exit 130' INT TERM

# Programs in the tree, with the machine's network and no systemd: for the archive alone.
inside() { chroot "$tree" env -i PATH=/usr/sbin:/usr/bin:/sbin:/bin LANG=C.UTF-8 DEBIAN_FRONTEND=noninteractive "$@"; }
absent() { ! [ -e "$1" ] && ! [ -h "$1" ]; }

# The tree as a machine that runs systemd, in namespaces and a control group of its own.
groups=$(awk '$3 == "cgroup2" { print $2; exit }' /proc/mounts)/microceph-trial-$$
machine=
boot() {
  mkdir -p "$groups"
  sh -c 'echo $$ >"$1/cgroup.procs"; exec unshare --mount --pid --net --uts --ipc --cgroup --fork --kill-child sh "$2" "$3"' \
    boot "$groups" "$root/scripts/package/boot.sh" "$tree" >>"$work/boot.log" 2>&1 </dev/null &
  started=$!
  tries=0
  while :; do
    machine=$(pgrep -P "$started" 2>/dev/null | head -1)
    # Of the distribution's own services some do not like a container: degraded is fine.
    case "$([ -z "$machine" ] || on systemctl is-system-running 2>/dev/null)" in running | degraded) return 0 ;; esac
    tries=$((tries + 1))
    [ $tries -lt 300 ] || { cat "$work/boot.log"; return 1; }
    sleep 0.2
  done
}
# Run a program there, as an administrator who is logged in.
on() (
  cd / && nsenter -t "$machine" -m -p -n -u -i -C -r -w env -i HOME=/root LANG=C.UTF-8 \
    PATH=/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin DEBIAN_FRONTEND=noninteractive "$@"
)
halt() {
  [ -n "$machine" ] || return 0
  on systemctl poweroff >/dev/null 2>&1
  timeout 60 tail --pid="$started" -f /dev/null || kill -9 "$machine"
  machine=
  find "$groups" -depth -type d -exec rmdir {} \; 2>/dev/null
}
trap 'halt; rm -rf --one-file-system "$work"' EXIT

# Its apt recommends nothing, so that what a package or page forgets to name is missing.
clean_tree() { # RELEASE
  rm -rf --one-file-system "$tree"
  archive=${MICROCEPH_TRIAL_ARCHIVE:-$(sh "$root/scripts/debian/mirror.sh" "$1")}
  # A release that this debootstrap does not know yet is made as the others are.
  debootstrap --variant=minbase --include=systemd,systemd-sysv,dbus,iproute2,procps "$1" "$tree" "$archive" \
    /usr/share/debootstrap/scripts/sid || return 1
  # debootstrap may leave it mounted.
  while mountpoint -q "$tree/proc"; do umount "$tree/proc" || return 1; done
  cp -a /etc/apt/apt.conf.d/. "$tree/etc/apt/apt.conf.d/"
  # Docker's images have apt delete what it has fetched.
  rm -f "$tree/etc/apt/apt.conf.d/docker-clean"
  echo 'APT::Install-Recommends "false"; APT::Get::Assume-Yes "true";' >"$tree/etc/apt/apt.conf.d/99trial"
  : >"$tree/etc/machine-id"
  echo node1 >"$tree/etc/hostname"
  # With the tools that the manual's reader has of his own.
  inside apt-get update && inside apt-get install --download-only curl openssl
}

pages_typed() { # WAY PACKAGE [vitest arguments]
  way=$1
  install -D -m 644 -t "$tree/root" "$2" || return 1
  shift 2
  MICROCEPH_TRIAL_MACHINE=$machine MICROCEPH_TRIAL_WAY=$way node "$root/node_modules/vitest/vitest.mjs" \
    run --root "$root" --project package test/package/pages.test.ts "$@"
}
