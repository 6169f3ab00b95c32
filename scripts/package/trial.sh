#!/bin/sh
# npm run test:package [RELEASE…|npm]: the Debian package on clean trees of Debian (bookworm, trixie and forky unless told otherwise):
# as machines with systemd: installed, with three OSDs to HEALTH_OK, rebooted, removed, purged, and the manual's pages
# typed (a package that a release does not have today is named); the pages again after npm's package. Then in a virtual
# machine, confined by AppArmor, with a power cut and a shutdown, unless releases are named. Last line: N passed, N failed, 0 skipped
# After that, three stock machines form a cluster, and a cluster on the released package moves over.
# MICROCEPH_TRIAL_DEB: a package that is there already, such as the one built with --distro-ceph. Needs root, debootstrap and Debian's archive; the trees are below $MICROCEPH_TRIAL (/var/tmp) and removed at the end.
set -u
root=$(cd "$(dirname "$0")/../.." && pwd)
. "$root/scripts/package/machine.sh"

deb=${MICROCEPH_TRIAL_DEB:-}
# The tests of the container image, of npm and of the release workflow build what they need.
file=$(basename -- "${1:-}")
if [ -z "$deb" ] && [ "$file" != image.test.ts ] && [ "$file" != docker.test.ts ] && [ "$file" != npm.test.ts ] &&
  [ "${file#publish}" = "$file" ]; then
  case "${1:-}" in
    '' | */experimental.test.ts)
      architectures='--all --architecture ppc64el'
      [ ! -e "$root/dist/node/riscv64" ] || architectures="$architectures --architecture riscv64"
      ;;
    */arm64.test.ts) architectures=--all ;;
    *) architectures= ;;
  esac
  # shellcheck disable=SC2086
  sh "$root/scripts/package/build-for-tests.sh" $architectures || exit 1
  deb=$(ls "$root"/dist/packages/microceph-mesh_*_"$(dpkg --print-architecture)".deb)
fi

# With the path of a test file, only that file runs.
case "${1:-}" in *.test.ts)
  sh "$root/scripts/setup.sh" --quiet --with-vm || exit 1
  MICROCEPH_TRIAL_DEB=$deb node "$root/node_modules/vitest/vitest.mjs" run --root "$root" --project package "$@"
  exit
  ;;
esac

case "$(dpkg-deb -f "$deb" Depends)" in *ceph-mon*) deb_way=distro-ceph ;; *) deb_way=deb ;; esac

eventually() { # SECONDS COMMAND…
  tries=$(($1 * 2))
  shift
  until "$@" >/dev/null 2>&1; do
    tries=$((tries - 1))
    [ $tries -gt 0 ] || { "$@"; return 1; }
    sleep 0.5
  done
}
fresh() {
  eventually 60 on microceph mesh status || return 1
  on microceph mesh status --format json | grep -q '"state": *"fresh"' || return 1
  # Of all that listens only the lobby (7443/tcp) and mDNS (5353/udp) are its own.
  open=$(on ss -Hltunp | grep '"node' | sed 's/^\([a-z]*\) .*:\([0-9]*\) .*:.*users.*/\2\/\1/' | sort -u | tr '\n' ' ')
  [ "$open" = "5353/udp 7443/tcp " ] || { echo "open: $open"; return 1; }
  ! on pgrep -l '^ceph-(mon|mgr|osd|mds)' && ! on pgrep -fl '(^|/)etcd .*--name=node1'
}
cluster() {
  on microceph cluster bootstrap || return 1
  # The tree shares its disk with whatever else is on this machine.
  on microceph cluster config set mon_data_avail_warn 1 --section mon || return 1
  on microceph disk add loop,1G,3 || return 1
  on microceph pool create data || return 1
  healthy && on sh -c 'echo kept >/root/object && rados -p data put object /root/object'
}
healthy() { eventually 180 healthy_now || { on ceph health detail; return 1; }; }
healthy_now() { on ceph health | grep -q HEALTH_OK && on ceph osd stat | grep -q '3 up'; }
kept() { [ "$(on rados -p data get object -)" = kept ]; }
# One service for each of Ceph's daemons, each with a control group of its own.
services() {
  active=$(on systemctl list-units --plain --no-legend --state=active 'microceph-*@*.service')
  for unit in mon@ mgr@ osd@1.service osd@2.service osd@3.service; do
    case "$active" in *"microceph-$unit"*) ;; *) echo "no microceph-$unit among: $active"; return 1 ;; esac
  done
  on grep -l 'microceph.slice/microceph-osd@1.service' "/proc/$(on pgrep -f 'ceph-osd -f -i 1 ')/cgroup" || return 1
  ! on sh -c 'cat /sys/fs/cgroup/system.slice/microcephd.service/cgroup.procs | xargs ps -o comm= -p' | grep '^ceph-'
}
# One that is taken away beside us is put back.
service_stopped() {
  on systemctl stop microceph-osd@2.service || return 1
  eventually 60 on systemctl is-active microceph-osd@2.service && healthy
}
osd_killed() {
  before=$(on pgrep -f 'ceph-osd -f -i 1 ')
  on kill -9 "$before" || return 1
  eventually 60 other_osd && healthy && kept
}
other_osd() { now=$(on pgrep -f 'ceph-osd -f -i 1 ') && [ "$now" != "$before" ]; }
daemon_restarted() {
  before=$(on pgrep -d, '^ceph-')
  on systemctl restart microcephd || return 1
  eventually 60 on microceph status || return 1
  [ "$(on pgrep -d, '^ceph-')" = "$before" ] && kept
}
rebooted() {
  halt
  boot && healthy && kept
}
# As its own parser takes it: this machine's kernel may be without AppArmor.
profile_parses() {
  inside apt-get install -y --no-install-recommends apparmor || return 1
  dpkg-deb --fsys-tarfile "$deb" | tar -xO ./etc/apparmor.d/microcephd >"$tree/root/profile" || return 1
  inside apparmor_parser --skip-kernel-load --skip-cache /root/profile
}
# The packages that the manual's reader adds to the distribution's Ceph.
fetch_wanted() {
  for name in radosgw haproxy keepalived ceph-fuse ceph-mgr-dashboard cryptsetup-bin nfs-ganesha nfs-ganesha-ceph; do
    inside apt-get install -y --download-only "$name" >/dev/null 2>&1 || say "Debian $release has no $name that can be installed"
  done
}
stopped() {
  on apt-get remove -y microceph-mesh || return 1
  ! on pgrep -l '^ceph-(mon|mgr|osd|mds)|^node' && ! on systemctl list-units --plain --no-legend 'microceph*' | grep .
}

for release in ${*:-bookworm trixie forky}; do
  [ "$release" != npm ] || continue
  check "$release: has a clean tree" clean_tree "$release" || continue
  cp "$deb" "$tree/root/microceph.deb"
  state=$tree/var/lib/microceph
  # The machine has no way to the archive: what it will install is there before.
  check "$release: finds all it depends on" inside apt-get install -y --no-install-recommends --download-only /root/microceph.deb
  [ "$deb_way" = deb ] || fetch_wanted
  check "$release: boots" boot
  [ -n "$machine" ] || continue
  check "$release: installs in one step" on apt-get install -y --no-install-recommends /root/microceph.deb
  on test -x /usr/bin/microceph || {
    halt
    continue
  }
  check "$release: names its versions" sh -c "chroot '$tree' microceph --version | grep -q '^ceph [12][0-9]\.'"
  check "$release: has its manual pages" test -s "$tree/usr/share/man/man8/microcephd.8.gz"
  check "$release: has a file for its settings" test -s "$tree/etc/default/microcephd"
  check "$release: is enabled for the boot" on systemctl is-enabled microcephd
  check "$release: runs at once, fresh and harmless" fresh
  check "$release: becomes a cluster with three OSDs, HEALTH_OK" cluster || {
    halt
    continue
  }
  check "$release: links the key for other programs" on test -s /etc/ceph/ceph.client.admin.keyring
  check "$release: runs each daemon of Ceph as a service" services
  check "$release: has an OSD back that was killed" osd_killed
  check "$release: has an OSD back whose service was stopped" service_stopped
  check "$release: leaves Ceph's daemons alone when it is restarted" daemon_restarted
  check "$release: has everything back after a reboot" rebooted
  check "$release: stops all it runs when it is removed" stopped
  check "$release: leaves no link behind" absent "$tree/etc/ceph/ceph.conf"
  check "$release: leaves no link to the key behind" absent "$tree/etc/ceph/ceph.client.admin.keyring"
  check "$release: leaves no program behind" absent "$tree/usr/lib/microceph-mesh"
  check "$release: leaves no runtime behind" absent "$tree/opt/microceph"
  check "$release: keeps its state when it is removed" test -s "$state/state.db"
  check "$release: is purged" on apt-get purge -y microceph-mesh
  check "$release: keeps its state when it is purged" test -s "$state/state.db"
  check "$release: leaves no settings behind" absent "$tree/etc/default/microcephd"
  check "$release: leaves no AppArmor profile behind" absent "$tree/etc/apparmor.d/local/microcephd"
  check "$release: installs again" on apt-get install -y --no-install-recommends /root/microceph.deb
  check "$release: is purged with its data when asked" on env MICROCEPH_PURGE_DATA=yes apt-get purge -y microceph-mesh
  check "$release: leaves nothing behind then" absent "$state"
  check "$release: does what the manual's pages say" pages_typed "$deb_way" "$deb"
  halt
  check "$release: has an AppArmor profile that parses" profile_parses
done

# The npm package on this machine, for all users and in a project. test/package/npm.test.ts installs a Git URL.
npm_way() { # NAME FOLDER SOURCE [--global]
  prefix=$work/npm-$passed-$failed
  mkdir "$prefix"
  # shellcheck disable=SC2086
  check "npm: installs $1 in one step" npm install ${4:-} --prefix "$prefix" "$3"
  check "npm: $1 names its versions" sh -c "'$prefix/$2/microceph' --version | grep -q '^microceph-mesh [0-9]'"
  check "npm: $1 has both programs" "$prefix/$2/microcephd" --help
  # shellcheck disable=SC2086
  check "npm: $1 is removed" npm uninstall ${4:-} --prefix "$prefix" microceph-mesh
  check "npm: $1 leaves no program behind" absent "$prefix/$2/microceph"
}
fetch_for_npm() {
  inside sh -c "$(grep '^apt-get install ceph-mon ' "$root/docs/install.md") --yes --download-only" &&
    inside apt-get install libatomic1 && sh "$root/test/package/support/add-node.sh" "$tree/usr/local"
}
tgz=$(ls "$(dirname "$deb")"/microceph-mesh-*.tgz 2>/dev/null | head -1)
if [ -n "$tgz" ]; then
  npm_way "the package" bin "$tgz" --global
  npm_way "the package in a folder" node_modules/.bin "$tgz"
  release=trixie
  check "npm: has a clean tree" clean_tree $release && fetch_wanted && check "npm: finds all it needs" fetch_for_npm &&
    check "npm: boots" boot && check "npm: does what the manual's pages say" pages_typed npm "$tgz"
  halt
fi

# A kernel of its own, which is started and cut off: as this release of Debian, in a virtual machine.
if [ $# = 0 ]; then
  sh "$root/scripts/setup.sh" --quiet --with-vm
  say "a virtual machine, and three stock machines"
  if MICROCEPH_TRIAL_DEB=$deb node "$root/node_modules/vitest/vitest.mjs" run --root "$root" --project package --exclude '**/pages.test.ts'; then
    passed=$((passed + 1))
  else
    failed=$((failed + 1))
  fi
fi

echo "$passed passed, $failed failed, 0 skipped"
[ "$failed" = 0 ]
