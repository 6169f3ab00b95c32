export const earlierVersionCodes = {
  BACKUP_LAYOUT_OLD:
    "A backup target has the layout `single`, so each backup reads every image and bucket completely. [Switch the layout](../backup.md#the-layout-of-images-and-buckets), or confirm it with `--layout single`.",
  CEPH_DEFAULTS_OLD:
    "Ceph lacks [settings of new clusters](../design/ceph.md#hosts-that-fail) that shorten a failover or the rebuild of a disk. A group of related settings is not reported if you have given one of them a value of your own.",
  DEFAULTS_UNCHECKED:
    "`doctor` could not finish [the checks of an upgraded cluster](../earlier-versions.md#clusters-from-an-earlier-version), usually because Ceph does not answer. Their results are unknown.",
  ENCRYPTION_OFF:
    "Ceph sends your data unencrypted. The notice ends when you [choose a mode](../operate.md#encrypt-the-network-traffic), which may be `off`.",
  MODULE_ON_ALL_ADDRESSES:
    "The dashboard or the Prometheus metrics are served on all addresses of a manager's host. If other networks must not reach them, block [their ports](../advanced/gateways.md#dashboard-and-prometheus) there. `doctor` cannot see your firewall, so the notice ends when you set the module's `server_addr`.",
  NAME_NOT_ANNOUNCED:
    "The cluster announces no [name](../name.md). Run `microceph name set`, or confirm that you want none with `microceph disable name`.",
  ORCHESTRATOR_OFF:
    "The dashboard and `ceph orch` cannot manage the cluster until the managers have restarted, and you have enabled their module `microceph`. `microceph enable dashboard` also enables that module.",
  TIME_MACHINE_POLICY_OLD:
    "A Time Machine share has the snapshot policy of ordinary shares, which holds much space. The notice ends when you [set any other policy](../snapshots.md#time-machine-shares).",
} as const;
