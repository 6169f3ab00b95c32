# What the snap is. Read by snapcraft, which builds it of Ubuntu's packages, and by `npm run package -- snap`, which
# stages the same parts of Debian's and writes meta/snap.yaml of it (scripts/package/snap).
name: microceph
title: MicroCeph Mesh
summary: Ceph that clusters itself
description: |
  Nodes find each other by mDNS, form or join a cluster, agree by Raft, and run Ceph: monitors, managers, OSDs and
  services are placed and re-placed.

  The daemon starts with the installation. It waits for company and opens nothing but mDNS and its lobby until it
  belongs to a cluster.
license: Apache-2.0
adopt-info: microceph-mesh
base: core24
grade: devel
confinement: strict
compression: lzo

# Where the pinned Node is a package with integrity in the lock file. For ppc64el, s390x and riscv64 there is none.
platforms:
  amd64:
  arm64:

environment:
  # `current`, not $SNAP: a Ceph daemon that is started again runs what is installed now.
  PATH: "/snap/$SNAP_NAME/current/usr/lib/microceph-mesh/bin:/snap/$SNAP_NAME/current/usr/sbin:/snap/$SNAP_NAME/current/usr/bin:/snap/$SNAP_NAME/current/sbin:/snap/$SNAP_NAME/current/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
  LD_LIBRARY_PATH: "/snap/$SNAP_NAME/current/usr/lib/$CRAFT_ARCH_TRIPLET_BUILD_FOR:/snap/$SNAP_NAME/current/lib/$CRAFT_ARCH_TRIPLET_BUILD_FOR:/snap/$SNAP_NAME/current/usr/lib/$CRAFT_ARCH_TRIPLET_BUILD_FOR/ceph:/snap/$SNAP_NAME/current/usr/lib/ganesha"
  PYTHONHOME: "/snap/$SNAP_NAME/current/usr"
  # Compiled copies are in the snap; it is read-only.
  PYTHONDONTWRITEBYTECODE: "1"
  MICROCEPH_PROGRAMS: inherit
  MICROCEPH_STATE_DIR: "$SNAP_COMMON/state"
  # No CEPH_CONF: with it `ceph --cluster siteb` would reach this cluster. Tools find /etc/ceph by the layout.

layout:
  /etc/ceph:
    bind: $SNAP_COMMON/state/conf
  # keepalived does not start without keepalived.config-opts, nor Ganesha without the plug-ins of libnfsidmap.
  /etc/keepalived:
    bind: $SNAP/etc/keepalived
  /usr/lib/$CRAFT_ARCH_TRIPLET_BUILD_FOR/libnfsidmap:
    bind: $SNAP/usr/lib/$CRAFT_ARCH_TRIPLET_BUILD_FOR/libnfsidmap
  /usr/share/ceph:
    bind: $SNAP/usr/share/ceph
  /usr/lib/$CRAFT_ARCH_TRIPLET_BUILD_FOR/ceph:
    bind: $SNAP/usr/lib/$CRAFT_ARCH_TRIPLET_BUILD_FOR/ceph
  /usr/lib/$CRAFT_ARCH_TRIPLET_BUILD_FOR/rados-classes:
    bind: $SNAP/usr/lib/$CRAFT_ARCH_TRIPLET_BUILD_FOR/rados-classes
  /usr/lib/$CRAFT_ARCH_TRIPLET_BUILD_FOR/ganesha:
    bind: $SNAP/usr/lib/$CRAFT_ARCH_TRIPLET_BUILD_FOR/ganesha

plugs:
  # The kernel's client of images, for `rbd map`.
  load-rbd:
    interface: kernel-module-load
    modules:
      - name: rbd
        load: on-boot

slots:
  # The control socket: /var/snap/microceph/common/state/control.socket.
  microceph:
    interface: microceph
  # Clients in other snaps: ceph.conf and keyrings, seen as `conf` in the folder that their plug names.
  ceph-conf:
    interface: content
    content: ceph-conf
    source:
      read:
        - $SNAP_COMMON/state/conf
  ceph-logs:
    interface: content
    content: logs
    source:
      read:
        - $SNAP_COMMON/state/logs

apps:
  # The one service: it keeps Ceph's daemons running, each under a supervisor of its own (docs/design/packaging.md).
  daemon:
    command: bin/microcephd-service
    daemon: simple
    install-mode: enable
    restart-condition: always
    restart-delay: 2s
    # Ceph's daemons go on when this one stops, and when the snap is refreshed.
    stop-mode: sigterm
    refresh-mode: restart
    plugs:
      - block-devices
      - dm-crypt
      - hardware-observe
      # This and removable-media: the daemon writes and reads backups.
      - home
      - microceph-support
      - mount-observe
      - network
      - network-bind
      - network-control
      - process-control
      - removable-media
      - system-observe
    slots:
      - microceph
  nfs:
    command: bin/nfs-service
    daemon: oneshot
    install-mode: disable
  microceph:
    command: usr/lib/microceph-mesh/bin/microceph
    plugs: [block-devices, dm-crypt, home, mount-observe, network, removable-media]
  ceph:
    command: usr/bin/ceph
    plugs: [home, network]
  rados:
    command: usr/bin/rados
    plugs: [home, network]
  rbd:
    command: usr/bin/rbd
    plugs: [home, microceph-support, network]
  radosgw-admin:
    command: usr/bin/radosgw-admin
    plugs: [home, network]
  ceph-authtool:
    command: usr/bin/ceph-authtool
    plugs: [home]
  ceph-bluestore-tool:
    command: usr/bin/ceph-bluestore-tool
    plugs: [block-devices, dm-crypt, home]

hooks:
  pre-refresh:
    plugs: [network]
  check-health:
    plugs: [network]
  remove:
    plugs: [block-devices, dm-crypt]

parts:
  ceph:
    plugin: nil
    stage-packages:
      - ceph-common
      - ceph-mds
      - ceph-mgr
      - ceph-mgr-dashboard
      - ceph-mon
      - ceph-osd
      - cephfs-mirror
      - radosgw
      - rbd-mirror
      - nfs-ganesha
      - nfs-ganesha-ceph
      - haproxy
      - keepalived
      - etcd-client
      - etcd-server
      - cryptsetup-bin
      - dmsetup
      - fdisk
      - iproute2
      - iputils-ping
      - kmod
      - libatomic1
      - mount
      - openssl
      - procps
      - python3
      - util-linux
    override-prime: |
      craftctl default
      "$CRAFT_PROJECT_DIR/scripts/package/snap/python.sh" "$CRAFT_PRIME"
    prime:
      - -usr/bin/cvtsudoers
      - -usr/bin/sudo
      - -usr/bin/sudoedit
      - -usr/bin/sudoreplay
      - -usr/include
      - -usr/share/bug
      # The licences stay.
      - -usr/share/doc/*/*.gz
      - -usr/share/doc/*/examples
      - -usr/share/doc-base
      - -usr/share/icons
      - -usr/share/info
      - -usr/share/lintian
      - -usr/share/locale
      - -usr/share/man
      - -usr/share/perl
      - -usr/share/perl5
      - -usr/share/javascript
      - -var

  # The programs and the Node that they run on.
  microceph-mesh:
    plugin: nil
    source: .
    build-snaps:
      - node/22/stable
    build-packages:
      - git
    override-build: |
      sh scripts/setup.sh --without-packages
      sh scripts/run.sh scripts/package/snap/programs.ts "$CRAFT_PART_INSTALL"
      craftctl set version="$(sh scripts/run.sh scripts/package/version.ts)"

  local:
    plugin: dump
    source: snap/local
