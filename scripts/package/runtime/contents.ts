const packages: readonly string[] = `
  ceph-common ceph-mds ceph-mgr ceph-mgr-dashboard ceph-mon ceph-osd cephfs-mirror radosgw rbd-mirror
  nfs-ganesha nfs-ganesha-ceph haproxy keepalived dhcpcd-base etcd-client etcd-server openssl python3
  samba samba-vfs-ceph libnss-wrapper libuid-wrapper rclone restic openssh-client
  cryptsetup-bin dmsetup fdisk iproute2 iputils-ping kmod libatomic1 mount procps smartmontools util-linux`
  .trim()
  .split(/\s+/);

/** Ceph's lz4 and zlib compressors are linked against the three libraries, but Debian's package does not depend on them. */
const amd64Packages: readonly string[] = ["ceph-fuse", "libqatzip3", "libqat4", "libusdm0"];

/** The Debian packages that the runtime is built from, together with their dependencies. */
export function runtimePackages(architecture: string): readonly string[] {
  return [...packages, ...amd64Packages].filter((name) => isBuiltFor(architecture, name));
}

export function isBuiltFor(architecture: string, name: string): boolean {
  return architecture === "amd64" || !amd64Packages.includes(name);
}

/** The programs of the package `ceph-fuse`, which Debian builds only for amd64. */
export const fusePrograms: readonly string[] = ["ceph-fuse", "mount.fuse.ceph"];

/** Dependencies that only maintainer scripts, system services or ceph-volume use. */
const unusedPackages = `
  adduser base-files base-passwd binutils.* ca-certificates ceph-volume cron.* dbus.* debconf debianutils dmeventd dmidecode
  e2fsprogs gdisk hdparm init-system-helpers keyutils libbinutils libc-gconv-modules-extra libcap2-bin libctf.*
  libdebconfclient0 libdevmapper-event.* libext2fs.* libgprofng.* libjs-sphinxdoc liblvm2cmd.* libpam-modules.*
  libpam-runtime libparted.* libsemanage.* libsframe.* libsnmp-base libss2 libsystemd-shared libtext-.*-perl
  login.defs logrotate logsave lvm2 nfs-common nvme-cli parted passwd pci.ids perl.* psmisc rpcbind sensible-utils
  sudo systemd sysvinit-utils tzdata ucf uuid-runtime xfsprogs`;
const unused = new RegExp(`^(?:${unusedPackages.trim().split(/\s+/).join("|")})_`);

/** Whether a file such as `sudo_1.9.17_amd64.deb` belongs in the runtime. */
export function isRuntimeFile(debFile: string): boolean {
  return !unused.test(debFile);
}

/** The programs that the Debian package puts on the user's PATH. */
export const userTools: readonly string[] = `
  ceph rados rbd radosgw-admin ceph-fuse ceph-authtool ceph-conf crushtool monmaptool osdmaptool
  ceph-bluestore-tool ceph-kvstore-tool ceph-monstore-tool ceph-objectstore-tool
  cephfs-data-scan cephfs-journal-tool cephfs-table-tool`
  .trim()
  .split(/\s+/);

/** The programs in the runtime's `bin`, which take precedence over the host's. */
export const runtimePrograms: readonly string[] = [
  ...userTools,
  ...`
  ceph-mds ceph-mgr ceph-mon ceph-osd cephfs-mirror radosgw rbd-mirror ceph-rbdnamer mount.ceph mount.fuse.ceph
  ganesha.nfsd haproxy keepalived dhcpcd etcd etcdctl etcdutl openssl rclone restic smbcontrol smbd smbstatus`
    .trim()
    .split(/\s+/),
];

/**
 * The programs in the runtime's `host-tools`. The host's own copies take precedence, because they match its kernel and
 * udev rules. The snap depends on these, because confinement lets it run few of its base's programs.
 */
export const hostTools: readonly string[] = `
  blkid cryptsetup dmsetup flock ip losetup modinfo modprobe mount mountpoint partx pgrep ping pkill ps setpriv setsid
  sfdisk sftp smartctl ss ssh ssh-keygen ssh-keyscan umount unshare wipefs`
  .trim()
  .split(/\s+/);

/** Glob patterns of the files that no program of the runtime reads. Licences stay in `usr/share/doc`. */
export const unusedPaths: readonly string[] = [
  "var",
  "etc/!(ssl|keepalived|netconfig|mime.types|protocols|services|python3*)",
  "usr/include",
  "usr/libexec/!(samba)",
  // These helpers list the shares, and answer the other requests that Windows sends to a file server.
  "usr/libexec/samba/!(samba-dcerpcd|rpcd_classic|rpcd_lsad|rpcd_winreg)",
  "usr/lib/*-linux-gnu/samba/{auth,bind9,gensec,process_model,service}",
  "usr/lib/*-linux-gnu/samba/vfs/!(catia.so|ceph.so|ceph_new.so|ceph_snapshots.so|fruit.so|full_audit.so|microceph.so|recycle.so|shadow_copy2.so|streams_xattr.so)",
  "usr/lib/{openssh,systemd,sysusers.d,tmpfiles.d,udev,modprobe.d,modules-load.d,mime}",
  "usr/lib/*-linux-gnu/{audit,gconv,perl,security,tc,ceph/denc}",
  "usr/share/{bug,doc-base,icons,info,initramfs-tools,javascript,lintian,locale,man,perl,perl5,vim,zsh}",
  "usr/share/doc/*/!(copyright)",
];
