# The snap's metadata (https://snapcraft.io/docs/the-snap-format). `npm run package -- snap` adds the version and the
# architecture, replaces $ARCH_TRIPLET, and writes the result to meta/snap.yaml. snapcraft is not used.
name: microceph
title: MicroCeph Mesh
summary: Ceph that clusters itself
description: |
  Nodes find each other by mDNS, form or join a cluster, agree by Raft, and run Ceph: monitors, managers, OSDs and
  services are placed and re-placed.

  The daemon starts with the installation. It waits for company and opens nothing but mDNS and its lobby until it
  belongs to a cluster.
license: Apache-2.0
base: core24
grade: devel
confinement: strict

environment:
  # The first three values are part of every supervised daemon's specification. If one of them changes, a refresh
  # restarts the gateways. That is the only reason for PYTHONHOME, which the runtime's launchers override.
  PATH: "/snap/$SNAP_NAME/current/usr/lib/microceph-mesh/bin:/snap/$SNAP_NAME/current/usr/sbin:/snap/$SNAP_NAME/current/usr/bin:/snap/$SNAP_NAME/current/sbin:/snap/$SNAP_NAME/current/bin:/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin"
  LD_LIBRARY_PATH: "/snap/$SNAP_NAME/current/usr/lib/$ARCH_TRIPLET:/snap/$SNAP_NAME/current/lib/$ARCH_TRIPLET:/snap/$SNAP_NAME/current/usr/lib/$ARCH_TRIPLET/ceph:/snap/$SNAP_NAME/current/usr/lib/ganesha"
  PYTHONHOME: "/snap/$SNAP_NAME/current/usr"
  MICROCEPH_PROGRAMS: inherit
  MICROCEPH_STATE_DIR: "$SNAP_COMMON/state"
  # The snap may use mount(2), but not the system calls that replace it.
  LIBMOUNT_FORCE_MOUNT2: always
  # No CEPH_CONF: with it `ceph --cluster siteb` would reach this cluster. Tools find /etc/ceph by the layout.

layout:
  /etc/ceph:
    bind: $SNAP_COMMON/state/conf
  # Ganesha's RPC library reads this file.
  /etc/netconfig:
    bind-file: $SNAP/etc/netconfig
  # A Ceph runtime works only at /opt/microceph/ID. bin/link-runtime links each ID to the revision that contains it.
  /opt/microceph:
    bind: $SNAP_COMMON/runtimes

plugs:
  # The kernel's client of images, for `rbd map`.
  load-rbd:
    interface: kernel-module-load
    modules:
      - name: rbd
        load: on-boot
  # A member of a cluster with several hosts does not sleep.
  sleep-config:
    interface: system-files
    write: [/run/systemd/sleep.conf.d]
  # Each entry also permits unmounting. fuse-support permits the FUSE mounts themselves.
  mount-control:
    mount:
      # src/ceph/command/cephfs-mount.sh
      - { what: none, where: $SNAP_COMMON/state/run/cephfs, type: [tmpfs], options: [rw] }
      # The pattern includes the FUSE mounts of that script and of backup/fuse.py, so that they can be unmounted.
      - what: /var/snap/microceph/common/state/run/cephfs/root/{,**}
        where: $SNAP_COMMON/state/{run/cephfs/*,backup/parts/**}
        options: [rw, bind]
      # src/features/protection/backup/disks/disk-mounts.ts
      - what: /dev/**
        where: /mnt/microceph/*
        type: [btrfs, exfat, ext2, ext3, ext4, ntfs, ntfs3, vfat, xfs]
        options: [rw, nosuid, nodev, noexec, noatime]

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
      - fuse-support
      - hardware-observe
      # This and removable-media: the daemon writes and reads backups.
      - home
      - microceph-support
      - mount-control
      - mount-observe
      - network
      - network-bind
      - network-control
      - process-control
      - removable-media
      - sleep-config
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
    # `rbd map` gives the key to the kernel (dm-crypt), and waits for the device's udev event (hardware-observe
    # and network-bind). Without network-control, it prints an error because it cannot enlarge the buffer for these events.
    plugs: [dm-crypt, hardware-observe, home, microceph-support, network, network-bind, network-control]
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
