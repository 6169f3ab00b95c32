export const storageCodes = {
  AUTOSCALER_STOPPED:
    "Ceph no longer adjusts the placement groups of some pools, because [only some pools have a device class](../advanced/classes.md#the-default-class).",
  COPIES_DIFFER:
    "A scrub found copies that differ, and the incident shows the command that repairs them. Ceph remembers the result of a scrub, so this incident can appear after you have replaced a failed disk.",
  COPIES_SHARE_HOST: "Several copies of the same data might be on one host.",
  DATA_LOST:
    "You have given up unreadable data. [Restore it, or accept the loss](../recover.md#the-only-copy-is-unreadable).",
  DATA_UNREADABLE:
    "No disk has a readable copy of some data, so access to it hangs. [Give the data up, and restore it](../recover.md#the-only-copy-is-unreadable).",
  DISKS_MOVED:
    "Disks of a member that does not answer are now attached to another member. [Adopt them there](../disks.md#move-disks-to-another-node).",
  DISK_DAMAGED_DATA:
    "A scrub, Ceph's periodic check of the stored data, found a damaged copy on a disk. The incident shows the command that repairs that copy from the other copies.",
  DISK_DELAYED:
    "A disk took more than five seconds for a request. A single slow request is harmless, and the incident ends after a day without further delays.",
  DISK_ENLARGED: "A disk has become larger, and its OSD cannot use the added space yet.",
  DISK_FAILED:
    "An OSD cannot use its disk. [Find the disk](../disks.md#find-a-disk-in-its-machine), and check its cables. If the disk is broken, [replace it](../guide/replace.md#replace-a-disk). If the disk might hold the only copy of some data, the incident tells you to keep the disk instead.",
  DISK_FAILING:
    "A disk still works, but [shows signs of failing](../disks.md#signs-of-a-failing-disk). Replace the disk now, while all copies of your data still exist.",
  DISK_HUNG:
    "A disk [completes no request](../disks.md#a-disk-that-hangs). Check its cables and power supply, or restart its host. The OSD returns by itself when the disk answers again. After four hangs within an hour, the node [can keep the OSD stopped](../disks.md#a-disk-that-keeps-failing) until you start it.",
  DISK_KEPT_EMPTY:
    "A new disk is too small for the data that it would have to take, so [it stores nothing yet](../capacity.md#when-data-does-not-fit). Add another disk to its host, or delete data.",
  DISK_KEY_LOST:
    "The monitors lack the key of an encrypted OSD. [Replace the OSD before its host restarts](../recover.md#a-disks-key-is-lost).",
  DISK_LEAVING:
    "A disk is being removed or replaced. Keep all hosts running until Ceph has moved its copies.",
  DISK_MISSING:
    "A host no longer detects a disk, for example after a USB reset. Reconnect the disk, and switch it or its host off and on. The OSD starts by itself when the disk is back, even under another name. Otherwise, continue as for [`DISK_FAILED`](#disk_failed).",
  DISK_SLOW:
    "In 8 of the last 10 samples, an OSD took five times as long to commit a write as the other OSDs of its device class, and at least 20 ms (100 ms for a hard disk). A sample is taken every 30 seconds while clients write. Run `microceph bench`, and replace the disk if the benchmark also finds it slow.",
  DISK_SPACE_UNUSED:
    "The cluster does not count a part of a disk when it distributes data. `microceph disk grow` shows what that space would gain.",
  DISK_UNUSED: "No pool uses the device class of some disks.",
  FAILURE_NOT_SURVIVED:
    "The cluster has enough nodes to survive the failure of one, but its disks or pools do not allow that.",
  FLAGS_SET:
    "Somebody set a flag such as `noout` or `pause` on the cluster, a pool, a host or a disk. The `noout` flag of a maintenance, of a shutdown or of a disk whose data does not fit elsewhere is not reported, because the cluster removes that flag itself.",
  FULL_RATIO_RAISED: "You have raised the full ratio for a limited time. Delete data now.",
  FULL_SOON: "At the current rate of growth, a pool will be full within 14 days.",
  HOST_DISK_FAILING:
    "A disk that holds no OSD shows signs of failing. If it is the system disk, [reinstall the node](../guide/replace.md#reinstall-a-machine) on a new disk. If it holds backups, make a backup to another disk, and then unplug the failing disk.",
  HOST_HAS_ONE_DISK:
    "One of two storage hosts has only one disk, so all reads and writes stop if the other host fails. Add a second disk to that host, or a disk to a third host.",
  HOST_NEEDS_ZONE:
    "A host with disks has no [zone](../advanced/racks.md#racks-and-zones). If copies are spread over racks, its disks wait below the CRUSH root `awaiting-zone`, and store no data. Otherwise, the host prevents the cluster from spreading copies over its three zones. Run `microceph cluster zone set NODE ZONE --yes`.",
  HOST_OUTSIDE_RACKS:
    "A host with disks is in no rack. Ceph cannot place all copies, and some reads and writes can hang. Run `microceph cluster zone set NODE ZONE --yes` at once.",
  MDS_DAMAGE:
    "The metadata of a file system is damaged. Either the whole file system is offline with its shares, or some files are unreadable. [Repair the file system](../recover.md#a-file-system-is-damaged).",
  NO_DISKS: "The cluster has no disks yet, so it can store nothing.",
  NO_SPACE_TO_RECOVER:
    "If the named disk failed, restoring its copies would fill another disk. This is only a notice if the cluster can [wait for the replacement](../capacity.md#when-data-does-not-fit). Add a disk, or delete data.",
  OSD_BACKFILLFULL:
    "An OSD is too full to accept data that Ceph moves. Add a disk to its host, or delete data.",
  OSD_DOWN:
    "An OSD is not running, but there is no sign that its disk has failed. For details, read `logs/ceph-osd.N.log` in the state directory.",
  OSD_DRAINING: "Ceph is moving the data off an OSD. `microceph jobs list` shows the progress.",
  OSD_DRAIN_PAUSED:
    "The removal of an OSD is paused, because its data would nearly fill another OSD. Add a disk or delete data, and the removal resumes.",
  OSD_FAILING: "An OSD keeps failing. This is a symptom of an incident about its disk.",
  OSD_FULL:
    "An OSD is full, so writes wait and deleting can fail. [Add a disk to its host, or raise the full ratio and delete data](../capacity.md#when-the-cluster-is-full).",
  OSD_NEARFULL: "An OSD is nearly full. Add a disk to its host, or delete data.",
  DISK_NOT_ERASED:
    "The data on a device of a removed OSD is still readable, because its [erasure](../disks.md#erased-disks) is running or has stopped. It is a warning if the erasure has failed after the removal had ended, or is waiting for the device.",
  OSD_PARTLY_ENCRYPTED:
    "An OSD is encrypted, but its DB or WAL device is not, so names of files and objects can be read from that device.",
  OSD_STOPPED: "An OSD was stopped on purpose. `microceph disk start` starts it again.",
  POOLS_KEEP_FOUR_COPIES:
    "A third host now has disks, but existing pools still keep four copies. `microceph pool convert --yes` gives them three copies on three hosts. If the third host has only one disk, convert soon, because Ceph's balancer might put three of the four copies on one host.",
  POOL_NO_REDUNDANCY:
    "A pool has a single copy, so one disk failure loses data. The cluster [adds copies by itself](../cluster.md#copies-follow-the-hardware) as disks allow. For pools whose number you have set, or that a version before 0.5.0 created, the warning shows the command.",
  POOLS_NEED_BOTH_HOSTS:
    "Some pools were created before the second storage host had two disks, so part of their data becomes unavailable when a host fails. `microceph pool convert` gives those pools two copies on each host, unless a disk would become nearly full.",
  POOL_FULL: "A pool has used up its quota, so writes to it are blocked.",
  RACK_NOT_SURVIVED:
    "Three zones have disks, but the loss of one would stop the cluster. `microceph cluster failure-domain set auto --yes` usually helps.",
  RECOVERING:
    "Ceph is restoring or moving copies. Keep all hosts running until it has finished. After a change of disks or zones, requests can wait for a few seconds. If they still wait after 30 seconds, the incident becomes the error `PG_AVAILABILITY`.",
  RECOVERY_STALLED:
    "All OSDs are running, but Ceph has not restored any missing copy for 30 minutes. Restarting the primary OSD of a stuck placement group usually helps.",
  SECOND_DISK_NEEDED:
    "An erasure-coded pool stores two shards on each host, and the named host has only one disk for them.",
  TOO_FEW_DISKS: "A pool needs more copies than the hosts or disks can hold. Add disks.",
} as const;
