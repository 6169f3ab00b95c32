// What the owner of a frozen cluster does. A new release adds steps for what it can store.

/** Throwaway secrets and data. The script of each step has them as variables. */
export const given = {
  password: "a frozen password",
  alertUrl: "http://127.0.0.1:8099/frozen-topic",
  /** The content of the file and of the object, and the start of the image. */
  note: "Stored by a released version.",
};

interface Step {
  /** The first and the last format whose release has these commands. */
  readonly since: number;
  readonly until?: number;
  readonly script: string;
}

export const steps: readonly Step[] = [
  {
    since: 1,
    script: `
      microceph disk add loop,1G,3
      microceph mesh setting set grace.service 77
      microceph mesh admission closed
      microceph cluster add n2
      microceph cluster zone set n1 cellar --yes
      microceph cluster config set osd_max_trimming_pgs 3 --section osd --skip-restart
      microceph client config set rbd_cache_size 2048
      microceph log set-level warning
      microceph pool create vms --pg-num 4
      microceph fs create files
      microceph enable rgw --port 8080
      ceph config-key set owner/note kept`,
  },
  {
    since: 2,
    until: 2,
    script: `
      microceph enable nfs --cluster-id home --v4-min-version 2
      microceph nfs export create /files --fs files --read-only --squash root --client 192.0.2.0/24`,
  },
  { since: 1, until: 3, script: "microceph s3 user create app" },
  { since: 4, script: "microceph s3 user add app" },
  { since: 2, script: "microceph s3 bucket create docs --owner app" },
  {
    since: 3,
    script: `
      echo "$password" | microceph user add alice
      echo "$password" | microceph user add bob
      microceph share create photos --smb --nfs --client 192.0.2.0/24 --user alice --read-only bob --quota 100M --no-vip
      microceph snapshot policy set photos --keep 5h,3d --yes-i-really-mean-it
      truncate -s 1M /mnt/disk; printf %s "$note" | dd of=/mnt/disk conv=notrunc; rbd import /mnt/disk vms/disk
      microceph snapshot policy set image:vms/disk --keep 2w
      microceph connect linux laptop --pool vms --image disk
      microceph name set attic
      microceph memory set 8G
      python3 -m http.server --bind 127.0.0.1 --directory /mnt/usb/lost+found 8099 >/dev/null 2>&1 </dev/null &
      microceph alert add phone --ntfy "$alertUrl"
      microceph alert add watchdog --heartbeat "$alertUrl"
      microceph alert silence 7d
      echo "$password" | microceph account add carol
      echo "$password" | microceph account add dave --role viewer
      microceph backup target add usb /mnt/usb/repository`,
  },
  {
    since: 3,
    until: 3,
    script: "microceph backup plan --every off --keep 3d,2mo --limit 20M --verify-every off --exclude 'fs:*'",
  },
  {
    since: 4,
    script: `
      microceph backup target set --every off --keep 3d,2mo --limit 20M --verify-every off --exclude 'fs:*'
      echo "$password" | microceph user add erin --group family
      microceph share create papers --user @family --recycle-bin 7d --no-vip`,
  },
];
