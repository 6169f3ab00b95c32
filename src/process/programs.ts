/** Programs that the daemon starts itself; what confines it lets it start no other (packaging/deb). */
export const programs = [
  ...["blkid", "cryptsetup", "dmsetup", "flock", "losetup", "modprobe", "partx", "sfdisk", "sync", "wipefs"],
  ...["ceph", "ceph-mon", "crushtool", "monmaptool", "rados", "radosgw-admin", "rbd"],
  ...[
    "cephfs-mirror",
    "ganesha.nfsd",
    "haproxy",
    "keepalived",
    "rbd-mirror",
    "smbcontrol",
    "smbd",
    "smbstatus",
  ],
  ...["dpkg-deb", "gpgv", "sqv"],
  ...["etcd", "etcdctl", "etcdutl"],
  ...["ip", "nft", "openssl", "ping", "smartctl", "ss"],
  ...["setpriv", "snapctl", "systemctl", "systemd-run"],
] as const;
export type Program = (typeof programs)[number];
