#!/bin/sh
# Trees of Debian whose programs the lab's hosts run, so that the machine itself needs neither Ceph nor etcd:
#   tree.sh [--quiet] [--with-clients | --with-samba] [20|18|16]…   make what is missing of these releases of Ceph; print the path of each
# Without a release it is the newest that Debian's archive can give. --with-clients: with what only tests use.
# --with-samba: with Samba, which is the only part of the clients that the demo needs.
# --quiet: do not repeat the warnings about a tree's untested programs. The resolver (../debian) chooses all versions.
# MICROCEPH_LAB_TREES: where they are (/var/cache/microceph-lab). Nothing is installed on the machine. Runs that make the
# same tree wait for each other. Exit 0 ready, 1 a step failed, 2 usage, 3 something is needed first (root, apt-get), 4 Debian has no such
# release of Ceph today.
set -eu
here=$(cd "$(dirname "$0")" && pwd)

programs='ceph-mon ceph-mgr ceph-osd ceph-mds ceph-common radosgw haproxy keepalived curl openssl etcd-server etcd-client
iproute2 iputils-ping util-linux mount fdisk procps nftables avahi-daemon avahi-utils dbus kmod udev e2fsprogs faketime
libatomic1 cryptsetup-bin mdadm'
clients='s3cmd awscli rclone python3-swiftclient chromium prometheus ceph-fuse rbd-mirror cephfs-mirror nfs-ganesha
nfs-ganesha-ceph nfs-ganesha-vfs libnfs-utils ceph-mgr-dashboard samba samba-vfs-ceph smbclient libnss-wrapper samba-testsuite
cifs-utils restic fuse3 attr openssh-client openssh-server gcc dhcpcd-base dnsmasq-base'
samba='samba samba-vfs-ceph smbclient libnss-wrapper gcc'
oldest_days=60

# shellcheck source=scripts/lab/tree-tools.sh
. "$here/tree-tools.sh"

has() { [ "$(cat "$trees/ceph-$1/.$2" 2>/dev/null)" = "$3" ]; }
is_whole() { # RELEASE
  has "$1" programs "$(recipe "$programs")" && [ -x "$trees/ceph-$1/usr/bin/ceph-mon" ] &&
    [ -x "$trees/ceph-$1/usr/bin/etcd" ] && [ -x "$trees/ceph-$1/usr/sbin/ip" ]
}
tested=$(cksum <"$here/../debian/tested.json")
follows_list() { [ "$1" != 20 ] || has "$1" tested "$tested"; }
is_old() { ! follows_list "$1" || [ -n "$(find "$trees/ceph-$1/.programs" -mtime +$oldest_days 2>/dev/null)" ]; }
# The hosts of a running lab have the tree mounted.
is_used() { grep -qsF "$(basename "$trees")/ceph-$1/usr" /proc/[0-9]*/mountinfo; }

# Reads what dpkg says and tells every fifth part of it.
progress() { # WHAT
  awk -v what="$1" '
    { print >>"'"$log"'" }
    / upgraded, .* newly installed/ { packages = $1 + $3 }
    /^(Unpacking|Setting up) / && packages > 100 {
      done++
      if (int(2.5 * done / packages) > told && told < 4) printf "setup: %s: %d %% installed\n", what, 20 * ++told
    }
    { fflush() }' >&2
}

# Downloads everything that this run installs into $repository, once for each release.
resolve() { # RELEASE
  [ "${resolved:-}" != "$1" ] || return 0
  repository=$trees/packages-$1/repository
  extra=
  if [ $with_samba = yes ]; then extra=$samba; fi
  if [ $with_clients = yes ]; then extra=$clients; fi
  sh "$here/../setup.sh" --quiet --without-packages --without-build >&2 || exit
  # shellcheck disable=SC2086
  node "$here/tree-packages.ts" "$trees/packages-$1" "$1" apt $programs $extra >&2 || return
  resolved=$1
}

build_tree() { # RELEASE
  resolve "$1" || return 1
  suite=$(sed -n 's/^Codename: //p' "$repository/Release")
  new=$trees/ceph-$1.new
  rm -rf --one-file-system "$new"
  code=$trees/.code-$1
  {
    # shellcheck disable=SC2046,SC2086
    "$mmdebstrap" --verbose --variant=apt --mode=root --keyring="$keyring" --include="$(echo $programs | tr ' ' ,)" \
      --aptopt='Acquire::Check-Valid-Until "false"' --aptopt='APT::Install-Recommends "false"' \
      --aptopt='APT::Sandbox::User "root"' --dpkgopt=force-unsafe-io \
      --essential-hook='printf "path-exclude=/usr/%s\n" "share/doc/*" "share/man/*" "share/info/*" "share/locale/*" \
        bin/py3compile >"$1/etc/dpkg/dpkg.cfg.d/lab"' \
      "$suite" "$new" "deb [trusted=yes] copy://$repository ./" 2>&1
    echo $? >"$code"
  } | progress "Ceph $1 for the lab"
  if [ "$(cat "$code")" != 0 ]; then
    say "cannot install Ceph $1: $(grep '^E:' "$log" | head -n 1)"
    return 1
  fi
  # Tests run with the tree's /etc, and some of them download packages.
  echo "deb $(mirror_of "$suite") $suite main" >"$new/etc/apt/sources.list"
  # Once for all hosts: each manager would do it at its start.
  chroot "$new" python3 -m compileall -q -j 0 /usr/lib/python3/dist-packages /usr/share/ceph/mgr >>"$log" 2>&1 || true
  cp "$repository/warnings" "$new/.warnings"
  echo "$tested" >"$new/.tested"
  recipe "$programs" >"$new/.programs"
  old=$trees/ceph-$1.old
  rm -rf --one-file-system "$old"
  if [ -e "$trees/ceph-$1" ]; then mv "$trees/ceph-$1" "$old"; fi
  mv "$new" "$trees/ceph-$1"
  rm -rf --one-file-system "$old"
}

outdated_warning() {
  echo "warning: $trees/ceph-$1 may lack the tested versions. To rebuild it, stop all labs and delete it."
}

make_tree() { # RELEASE
  if is_whole "$1"; then
    if ! is_old "$1" || is_used "$1" || [ "$(id -u)" != 0 ]; then return 0; fi
    say "the tree of Ceph $1 is older than $oldest_days days or than the list of tested versions, and is rebuilt"
  fi
  [ "$(id -u)" = 0 ] || fail NEEDS_ROOT 3 "a tree of Debian with Ceph $1 is needed; root makes it by: sh scripts/lab/tree.sh $1"
  command -v apt-get >/dev/null 2>&1 || fail MISSING_PROGRAM 3 "there is no apt-get: the lab needs Debian or Ubuntu"
  exec 8>"$trees/.lock-tools"
  flock 8
  bring_tools
  exec 8>&-
  say "Ceph $1 for the lab: about a minute, 2 GB in $trees; nothing is installed on this machine"
  if build_tree "$1"; then return 0; fi
  rm -rf --one-file-system "$trees/ceph-$1.new"
  if is_whole "$1"; then
    say "the old tree of Ceph $1 is kept"
    follows_list "$1" || outdated_warning "$1" >>"$trees/ceph-$1/.warnings"
    echo "$tested" >"$trees/ceph-$1/.tested"
    touch "$trees/ceph-$1/.programs"
    return 0
  fi
  return 4
}

add_clients() { # RELEASE
  if has "$1" clients "$(recipe "$clients")"; then return 0; fi
  [ "$(id -u)" = 0 ] || fail NEEDS_ROOT 3 "the tests need S3 clients and more; root brings them by: sh scripts/lab/tree.sh --with-clients $1"
  say "clients for the tests on Ceph $1: about a minute"
  add_packages "$1" "clients for the tests"
  recipe "$clients" >"$tree/.clients"
}

# The bundled runtime has this module too (scripts/package/runtime/modules.ts). It fits only the tested series of
# Samba, and the resolver has warned about any other. The trees of older Ceph releases stand for a distribution's Samba.
add_samba_module() { # RELEASE
  tree=$trees/ceph-$1
  source=$here/../../packaging/samba
  if [ "$1" != 20 ] || grep -qs 'untested samba ' "$tree/.warnings"; then
    rm -f "$tree"/usr/lib/*/samba/vfs/microceph.so
    return 0
  fi
  if [ "$(id -u)" != 0 ] || has "$1" samba-module "$(recipe "$(cat "$source"/*)")"; then return 0; fi
  # shellcheck disable=SC2016
  tar -C "$source" -c . | chroot "$tree" sh -ec 'cd /usr/lib/*/samba/vfs
    mkdir -p microceph.source
    tar -C microceph.source -x
    gcc -Wall -Wextra -Werror -O2 -fPIC -fstack-protector-strong -shared -nostdlib -o microceph.so.new microceph.source/vfs_microceph.c
    rm -r microceph.source
    mv microceph.so.new microceph.so' >>"$log" 2>&1 || stop_with_log "cannot compile the module for Samba"
  recipe "$(cat "$source"/*)" >"$tree/.samba-module"
}

add_refusals_library() { # RELEASE
  tree=$trees/ceph-$1
  source=$here/../../packaging/smbd/refusals.c
  if [ "$1" != 20 ] || [ "$(id -u)" != 0 ] || has "$1" refusals "$(recipe "$(cat "$source")")"; then return 0; fi
  chroot "$tree" sh -ec 'cd /usr/lib/*/samba/vfs/../..
    gcc -Wall -Wextra -Werror -O2 -fPIC -fstack-protector-strong -shared -nostdlib -o refusals.new -x c -
    mv refusals.new libmicroceph-refusals.so' <"$source" >>"$log" 2>&1 || stop_with_log "cannot compile the library for smbd"
  recipe "$(cat "$source")" >"$tree/.refusals"
}

add_ganesha_module() { # RELEASE
  tree=$trees/ceph-$1
  source=$here/../../packaging/ganesha/attributes.c
  if [ "$1" != 20 ] || grep -qs 'untested nfs-ganesha ' "$tree/.warnings"; then return 0; fi
  if [ "$(id -u)" != 0 ] || has "$1" ganesha-module "$(recipe "$(cat "$source")")"; then return 0; fi
  # shellcheck disable=SC2016
  chroot "$tree" sh -ec 'cd /usr/lib/*/ganesha
    original=libfsalceph-original.so
    grep -qF $original libfsalceph.so || ln -f libfsalceph.so ../$original
    gcc -Wall -Wextra -Werror -O2 -fPIC -fstack-protector-strong -shared -nostdlib -o libfsalceph.so.new -x c - -Wl,--no-as-needed -l:$original
    mv libfsalceph.so.new libfsalceph.so' <"$source" >>"$log" 2>&1 || stop_with_log "cannot compile the module for ganesha"
  recipe "$(cat "$source")" >"$tree/.ganesha-module"
}

add_samba() { # RELEASE
  if [ -e "$trees/ceph-$1/.clients" ] || has "$1" samba "$(recipe "$samba")"; then return 0; fi
  [ "$(id -u)" = 0 ] || fail NEEDS_ROOT 3 "the demo needs Samba; as root, run: sh scripts/lab/tree.sh --with-samba $1"
  add_packages "$1" "Samba for the demo"
  recipe "$samba" >"$tree/.samba"
}

add_packages() { # RELEASE WHAT
  tree=$trees/ceph-$1
  resolve "$1" || fail PROGRAM_FAILED 1 "cannot download $2"
  rm -f "$tree/.samba-module" "$tree/.ganesha-module"
  echo 'deb [trusted=yes] file:/mnt ./' >"$repository/sources.list"
  # The resolver's choice also replaces a newer version.
  printf 'Package: *\nPin: origin ""\nPin-Priority: 1001\n' >"$repository/preferences"
  {
    unshare --mount --fork sh -c '
      mount -t proc proc "$0/proc" && mount --rbind /dev "$0/dev" && mount --bind "$1" "$0/mnt" || exit 1
      printf "#!/bin/sh\nexit 101\n" >"$0/usr/sbin/policy-rc.d" && chmod 755 "$0/usr/sbin/policy-rc.d"
      mkdir -p "$1/lists/partial"
      inside() {
        DEBIAN_FRONTEND=noninteractive LC_ALL=C chroot "$0" apt-get -q -o Dir::Etc::sourcelist=/mnt/sources.list \
          -o Dir::Etc::sourceparts=- -o Dir::Etc::preferences=/mnt/preferences -o Dir::State::lists=/mnt/lists "$@"
      }
      inside update && inside install -y --allow-downgrades --no-install-recommends $(cat "$1/requested") &&
        find "$1" -name "*.unpack" -print0 | xargs -0 -I @@ dpkg-deb -x @@ "$0"
      code=$?
      rm -f "$0/usr/sbin/policy-rc.d"
      inside clean
      exit $code' "$tree" "$repository" 2>&1
    echo $? >"$trees/.code-$1"
  } | progress "$2"
  [ "$(cat "$trees/.code-$1")" = 0 ] || stop_with_log "cannot install $2"
  cp "$repository/warnings" "$tree/.warnings"
}

quiet=no
with_clients=no
with_samba=no
releases=
for argument in "$@"; do
  case "$argument" in
    --quiet) quiet=yes ;;
    --with-clients) with_clients=yes ;;
    --with-samba) with_samba=yes ;;
    20 | 18 | 16) releases="$releases $argument" ;;
    *) fail USAGE 2 "trees are of Ceph 20, 18 or 16, not \"$argument\"" ;;
  esac
done

ready() { # RELEASE
  if [ "$(id -u)" = 0 ]; then
    mkdir -p "$trees"
    exec 7>"$trees/.lock-$1"
    flock 7
    log=$trees/log-$1
    : >"$log"
  fi
  make_tree "$1" || return $?
  # Not every release of Debian brings them, and each host has its own in their place (node-tree.sh).
  for file in hosts hostname resolv.conf machine-id; do
    [ -e "$trees/ceph-$1/etc/$file" ] || touch "$trees/ceph-$1/etc/$file" 2>/dev/null || true
  done
  if [ $with_clients = yes ]; then add_clients "$1"; fi
  if [ $with_samba = yes ]; then add_samba "$1"; fi
  if [ $with_clients = yes ] || [ $with_samba = yes ]; then add_samba_module "$1"; fi
  if [ $with_clients = yes ]; then add_ganesha_module "$1"; fi
  if [ $with_clients = yes ]; then add_refusals_library "$1"; fi
  if [ $quiet = no ] && [ "${resolved:-}" != "$1" ]; then
    follows_list "$1" || say "$(outdated_warning "$1")"
    [ ! -s "$trees/ceph-$1/.warnings" ] || sed 's/^/setup: /' "$trees/ceph-$1/.warnings" >&2
  fi
  echo "$trees/ceph-$1"
}

if [ -z "$releases" ]; then
  # A run that found no newest one need not look for it each time.
  if [ -n "$(find "$trees/.no-20" -mtime -1 2>/dev/null)" ] && is_whole 18; then
    ready 18
    exit
  fi
  ready 20 && exit
  if [ -d "$trees" ]; then : >"$trees/.no-20"; fi
  say "the lab runs Ceph 18 instead"
  ready 18 || fail PROGRAM_FAILED 4 "Debian's archive can give neither Ceph 20 nor 18 now; the whole output is in $log"
  exit
fi
for release in $releases; do
  ready "$release" || fail PROGRAM_FAILED 4 "Debian's archive cannot give Ceph $release now; the whole output is in $log"
done
