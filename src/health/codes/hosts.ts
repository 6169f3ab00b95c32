export const hostCodes = {
  CLOCKS_DIFFER:
    "`doctor` found clocks that differ by more than 50 ms. Continue as for [`CLOCK_SKEW`](#clock_skew).",
  CLOCK_SKEW:
    "The hosts' clocks differ, which can break the monitors' quorum. Install chrony on every host, because systemd-timesyncd can be too inexact.",
  CLUSTER_SHUT_DOWN: "You have [shut the cluster down](../guide/replace.md#shut-the-cluster-down).",
  CLUSTER_STARTING:
    "The cluster is starting after a shutdown. If the start stalls, other incidents name the hosts or daemons that are missing.",
  DAEMON_CRASHED:
    "A daemon crashed and was restarted. Ceph warns for two weeks, or until you archive the report. `ceph crash ls-new` lists the reports, `ceph crash info ID` shows one, and `ceph crash archive ID` clears its warning.",
  DAEMON_DOWN:
    "`microcephd` is down on a host, but Ceph's daemons there still work. `journalctl -u microcephd -n 30 --no-pager` on that host says why.",
  DAEMON_KILLED:
    "A daemon was killed three times within an hour, most likely for lack of memory. Such a kill leaves no crash dump. The warning ends after an hour without a kill, or when you restart the daemon.",
  ELECTION: "The voters are electing a leader, which takes a few seconds.",
  EVENT_LOOP_SLOW:
    "`microcephd` lacks processor time, so it detects failures late. Find the process that overloads the host.",
  HEALTH_UNKNOWN:
    "`microcephd` has just started, and has not heard from Ceph or the voters yet. If they do not answer within 30 seconds, `status` reports the fault instead of this notice.",
  HOST_DOWN:
    "A host does not answer. Start the host, or repair its network, and the cluster recovers by itself. If only its system disk has died, [reinstall the node](../guide/replace.md#reinstall-a-machine), which keeps the data on its other disks. [Remove the node](../guide/replace.md#a-dead-node) only if it is permanently lost.",
  HOST_MAY_SLEEP:
    "`microcephd` could not [forbid sleep](../design/packaging.md#sleep), so a desktop may suspend this member when it is idle. With the snap, connect the interface `sleep-config`.",
  HOST_REINSTALLED:
    "A new node has the disks of a member that does not answer. [Take it back](../guide/replace.md#reinstall-a-machine).",
  IN_MAINTENANCE:
    "You have put a node into maintenance, or rebooted it. A maintenance becomes a warning after a day. A failed disk is still reported separately.",
  LITTLE_ROOM:
    "`doctor` found less than 2 GiB or 5 % free on a system disk. Continue as for [`SYSTEM_DISK_FULL`](#system_disk_full).",
  JOB_FAILED:
    "A job has failed that nobody was waiting for, or that had run for more than ten minutes. `microceph jobs show ID --target NODE` has the complete reason. The warning ends when the same operation succeeds, or after `microceph jobs cancel ID --target NODE`.",
  LOST_IN_REBUILD:
    "A password, a key, a certificate or a manager module is missing after [the rebuild of the monitors](../recover.md#all-monitors-lost-their-stores). Repeat the rebuild's command with `--backup FILE`, or run the incident's command for each of them.",
  MEMBER_FAILED:
    "A member does not answer. This is a symptom of another incident, usually [`HOST_DOWN`](#host_down).",
  MEMBER_SILENT:
    "A member is online, but `doctor` could not check it. Read the log of `microcephd` on that member.",
  MONITORS_FEW: "Fewer monitors are in quorum than the cluster should have, so it tolerates fewer failures.",
  MONITORS_SILENT:
    "No monitor answers this node. Run `microceph status` on another member, to see whether only this node is affected. A busy node can get its answer late, so without another sign of a fault, the health is first shown as unknown for about a minute.",
  MONITOR_ROLLED_BACK:
    "The monitors have older maps than the OSDs. Follow [the steps for a rolled-back host](../recover.md#a-host-was-rolled-back) at once.",
  MON_DOWN:
    "A monitor is out of quorum although its host is up. `microceph explain mon` shows why. If the monitor hangs, run `microceph restart mon --target NODE`, which takes one or two minutes.",
  OLD_SYSTEM_RUNNING:
    "A member does not answer, and a removed node with its name is running. The host has probably booted from its old system disk. Boot its current system.",
  PERMIT_AWAITED: "An operation waits for its permit, and continues by itself.",
  PERMIT_HELD:
    "An operation holds the [permit](../design/permits.md) to stop or erase something, so conflicting operations wait.",
  QUORUM_LOST:
    "Most voters are unreachable, so the cluster cannot admit nodes, move monitors or change CRUSH rules. Ceph keeps working as long as most of its monitors are running. Restore those hosts or the network. [Let one voter take over](../guide/disasters.md#most-machines-are-lost) only if the hosts are permanently lost.",
  SERVICE_DOWN:
    "A manager, metadata server, gateway or mirror keeps exiting or does not answer. A gateway or mirror that hangs is restarted automatically after a minute or more. To restart it at once, run `microceph restart SERVICE --target NODE`.",
  SERVICE_NOT_ANSWERING:
    "A service fails the probe through its own protocol. This is a symptom of another incident, such as [`SERVICE_DOWN`](#service_down).",
  SERVICE_NOT_REDUNDANT: "A service depends on a single host, and would stop if that host went down.",
  SETTINGS_NOT_RESTORED:
    "A new node has the name of a failed member, but not its settings. Adopt that member's disks, or set the listed settings again before you remove that member.",
  SYSTEM_DISK_FAILED:
    "A host's system disk hangs, returns errors or has become read-only. The host gives up the virtual IP and its other roles if other hosts can take them. If another voter is down, the host stays online, but no longer counts towards the tolerated failures, so bring the other voter back first. The host rejoins by itself when a hanging disk responds again. Otherwise, switch the host off, check the disk's cables, and switch it on. If the fault returns, [reinstall the node](../guide/replace.md#reinstall-a-machine) on a new system disk.",
  SYSTEM_DISK_FULL:
    "A host's system disk is full or filling up. On a full disk, changes fail with `DISK_FULL`, and the monitor, etcd and other daemons can stop until there is space again. Another voter then becomes the leader. Free up space in the file system that `df -h /var/lib/microceph` shows. Do not delete the files of the monitor or of etcd.",
  SYSTEM_DISK_SLOW:
    "For five minutes, the system disk of a voter or of a monitor's host has kept taking half a second or more to flush a small write. If another host fails, the failover could take minutes. Find out what loads the disk, for example with `iotop`. If nothing does, [replace the disk](../guide/replace.md#reinstall-a-machine). The warning ends after a minute without a slow flush.",
  TWO_VOTERS: "The cluster has two voters, and needs both until a third voter has joined.",
  VOTERS_NOT_RESTORED:
    "The setting `voters` names members that were reinstalled or removed, so the cluster has too few voters.",
  VOTERS_STALLED:
    "Most voters are online, but have elected no leader. The usual cause is that etcd cannot write to its disk.",
  VOTER_CHANGE_STUCK:
    "The cluster has failed for several minutes to add or remove a voter. Check the system disks of the voters and of the named member, and the network between them. The cluster retries at growing intervals of up to six hours. To retry at once, restart `microcephd` on the leader.",
  VOTER_DAMAGED:
    "A value in a voter's etcd is damaged beyond [automatic repair](../design/decisions.md#a-damaged-value-in-etcd). Check that host's memory and system disk. If another voter has an intact copy, the cluster replaces the damaged copy as soon as all voters are online. Otherwise, [restore a backup](../recover.md#no-voter-is-left).",
  VOTER_ROLLED_BACK:
    "The only voter lacks recent decisions, because its host [was restored from a snapshot](../recover.md#a-host-was-rolled-back). If its monitor is up to date, `cluster recover --rolled-back` restores only the missing decisions.",
  VOTER_SILENT:
    "A voter's etcd hangs. Within about 40 seconds, `mesh status` shows the voter as `not voting`, and `Survives` and maintenance mode no longer count it. Restart `microcephd` on that voter.",
  VOTER_STOPPED:
    "A node has stopped voting, and the message says why. If its data is lost, the other voters replace that data. If there is no other voter, [restore a backup](../recover.md#no-voter-is-left).",
} as const;
