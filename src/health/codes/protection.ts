export const protectionCodes = {
  ALERTS_SILENCED: "You have silenced the alerts. `microceph alert silence off` ends the silence.",
  ALERT_CHANNEL_FAILING: "Alerts have not reached a channel for ten minutes.",
  ALERT_URL_MISSING: "A member lacks the URL of an alert channel. Remove the channel, and add it again.",
  BACKUP_CHECK_FAILED:
    "The check of a backup could not run, or found damage. While a target is damaged, the cluster does not count your data as backed up there, and deletes no old backups from that target.",
  BACKUP_CHECK_OVERDUE: "The scheduled check has not run, or has made no progress for a day.",
  BACKUP_DISK_OVERDUE:
    "One of a target's rotated disks has had no complete backup for 38 days. Each disk after the second adds 31 days. A longer interval (`--every`) extends the deadline, and `--every off` removes it.",
  BACKUP_FAILED:
    "The last backup failed, or could not read some sources completely. The readable sources were backed up, unless the target was full or unreachable.",
  BACKUP_INSIDE_CLUSTER:
    "The target is one of the cluster's own shares, or its own S3 gateway. Backups continue, but the cluster does not count your data as backed up there.",
  BACKUP_NOT_PRUNED:
    "For two days, the cluster has been unable to delete old backups, for example because another program has locked the repository.",
  BACKUP_OVERDUE:
    "A scheduled backup is late by one interval (`--every`) or by one day, whichever is shorter. A first backup is overdue only if it has made no progress for a day. Reading the same data again after a restart is not progress.",
  BACKUP_PASSPHRASE_MISREAD:
    "The repository's passphrase [is not the one that you wrote down](../earlier-versions.md#backups-from-an-earlier-version).",
  BACKUP_RESTORE_UNFINISHED:
    "A restore of files or of an image has failed or was cancelled, and its hidden partial copy uses space. Repeat the restore, or delete the copy. The incident ends within ten minutes after the deletion.",
  BACKUP_STOPPED:
    "The next scheduled backup cannot run, because the member that runs it is offline or was removed, the disk is not mounted, or the server cannot be reached. The cluster probes a backup disk every 10 seconds, and a server once an hour. While rotated disks are being swapped, nothing is reported until a backup is overdue. If you unplug the disk between backups on purpose, set `--every off`.",
  MIRROR_FAILED: "A mirror daemon reports an error.",
  MIRROR_INCOMPLETE:
    "A Linux kernel uses an image in journal mode, or has mapped a copy, so the two sites have different data. Or a directory's copy differs from its snapshot, and could not be repaired.",
  MIRROR_MISSING:
    "An image of a mirrored pool is not mirrored, an image in snapshot mode has no schedule, or a mirrored directory has no snapshot of its own.",
  MIRROR_NO_PEER: "A pool or a file system has mirrored data, but no site to send it to.",
  MIRROR_SPLIT:
    "Both sites have been primary for an image, as after a forced promotion. Or a directory's copy [was written to](../advanced/mirrors.md#fail-over-files), so its mirroring is paused.",
  MIRROR_STALE:
    "No mirror daemon has worked on a copy for ten minutes, or a copy is more than ten minutes behind. An image in snapshot mode may be two intervals older than that, and a first copy may take a day. A directory is also stale if it has changed and its newest snapshot is more than eight days old.",
  MIRROR_UNCHECKED:
    "The leader could not check the mirrors, or read a directory's copy, for ten minutes. Or the comparison of a directory's copy has not finished for a day.",
  REMOVED_SHARE_HELD:
    "A share was removed during a suspected mass change, or while its checks failed. [Its last good snapshot and backup are held](../snapshots.md#holds-after-a-mass-change) until you release them.",
  RESTORE_INCOMPLETE:
    "A restore in place stopped before it was complete. To finish the restore, run it again. To undo it, restore the snapshot `before-restore-TIME`. To accept the current state, remove that snapshot.",
  SHARE_MASS_CHANGE:
    "Most of a share, or of a large folder, was rewritten or deleted. [The last good snapshot and backup are held](../guide/restore.md#after-ransomware).",
  SHARE_NOT_CHECKED:
    "The check of a share for damage by ransomware fails. The last checked snapshot and backup are held until a check succeeds.",
  SNAPSHOTS_IN_FUTURE:
    "Some scheduled snapshots have a date in the future. [Check the clocks, and then remove those snapshots](../snapshots.md#after-a-clock-was-wrong).",
  SNAPSHOTS_SLOWED:
    "Copies of the data have been missing for a long time, so the cluster [takes fewer snapshots](../snapshots.md#while-a-node-or-disk-is-offline). Repair or replace the node or disk that is offline.",
  SNAPSHOTS_STOPPED: "A snapshot schedule fails, and the message says why. The existing snapshots are kept.",
} as const;
