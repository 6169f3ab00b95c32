export const updateCodes = {
  CEPH_RELEASES_DIFFER:
    "The members run different Ceph releases, which Ceph supports only during an upgrade.",
  CEPH_SUPPORT_ENDING:
    "The installed Ceph release gets fixes for at most 90 more days, or gets none although the repository has a newer release.",
  CEPH_TOO_OLD:
    "The Ceph version on a member cannot read the cluster's keys. On that member, install Ceph 19.2.6 or a later 19.x, or 20.2.4 or later. The monitors do not need to be recovered.",
  MEMBER_BEHIND:
    "A member runs an earlier build than the others, for example because it has just joined. Run `microceph update run`.",
  MEMBER_OUTDATED:
    "A member's version lacks the cluster's [format](../upgrade.md#go-back-to-an-earlier-version), so the upgraded members refuse it. [Upgrade that member by hand](../upgrade.md#update-by-hand). It then rejoins by itself.",
  REBOOT_NEEDED:
    "A host needs a reboot, usually for a new kernel or a replaced library. After eight days, this notice becomes a warning.",
  REFRESH_READY:
    "snapd might install a new revision at any time. Hold the snap on all members, and refresh one member at a time.",
  ROLLOUT_RUNNING: "An update or a reboot of the cluster is in progress.",
  ROLLOUT_STOPPED:
    "A step of an update or a reboot of the cluster has failed, and no further step is taken. An unfinished update is reported until you finish or undo it. See [what to do](../upgrade.md#if-an-update-or-a-reboot-stops).",
  RUNTIME_OLD:
    "The Ceph, Samba and libraries in the package lack the security fixes of the last 180 days or more.",
  RUNTIME_REFUSED:
    "The Ceph or etcd of the installed package cannot open a member's data, so the member keeps its previous versions. [Install the intermediate version](../upgrade.md#versions-that-you-cannot-skip) that the message names. That also repairs a voter on which an earlier `microcephd` has activated an unusable etcd.",
  SECURITY_UPDATE_AVAILABLE: "The repository has a newer release with security fixes.",
  SYSTEM_UPDATES_AVAILABLE:
    "apt knows of updates for a host's operating system. [Install them](../guide/updates.md#reboot-the-hosts) on one host at a time.",
  SYSTEM_UPDATES_INCOMPLETE:
    "A host's operating system may lack updates, because apt fails, has no sources, keeps packages back, has no package list from the last 30 days, or could not download everything. Eight days after a failed download, this notice becomes a warning, unless a later update has downloaded everything.",
  UPDATE_AVAILABLE: "The repository has a newer release.",
  UPDATE_BLOCKED:
    "A newer release exists, but it [skips a version](../upgrade.md#versions-that-you-cannot-skip) or lacks a member's architecture, or has failed or was undone in this cluster.",
  UPDATE_CHECK_FAILING: "No check of the repository has succeeded for 30 days.",
  UPDATE_SOURCE_AVAILABLE:
    "The installed package names the repository that has published it, but the cluster does not use a repository.",
  UPGRADE_PENDING:
    "A newer package is installed on a member, but its daemons still run the previous version. A [new series of Ceph or etcd](../upgrade.md#confirm-a-new-series) waits until you confirm it.",
  VERSION_FAULT:
    "The S3 gateway of Ceph 19.2.6 and 20.2.4 answers 403 to an upload whose `Content-Type` header is not signed. [The remedy depends on the client](../advanced/s3.md#uploads-that-are-denied).",
  VERSION_UNSUPPORTED:
    "The installed Ceph or etcd gets no more fixes, or can lose data. Ceph 20.2.0 can lose CephFS data when clients use read affinity.",
  VERSION_UNTESTED:
    "The installed version is untested. Ceph 21, for example, doubles the default number of placement groups per OSD, so it might split the pools after the upgrade. If OSDs have less than 4 GiB of memory each, set `mon_target_pg_per_osd` to 100 before you upgrade.",
} as const;
