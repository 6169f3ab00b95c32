/**
 * The registry of error codes: the troubleshooting page is generated from it. A code never changes its
 * meaning and is never reused.
 */
interface CodeEntry {
  /** HTTP status of an API reply that carries it. */
  readonly http: number;
  /** Exit code of the CLI: 1 failed, 2 usage, 3 not ready, 4 refused for safety. */
  readonly exit: 1 | 2 | 3 | 4;
  readonly meaning: string;
  readonly remedy: string;
}

export const errorCodes = {
  INTERNAL: {
    http: 500,
    exit: 1,
    meaning: "The daemon hit an unexpected internal error.",
    remedy:
      "Report the error, with the lines that microcephd logged around this time. microcephd logs to its standard output.",
  },
  USAGE: {
    http: 400,
    exit: 2,
    meaning: "The command line or the API request is invalid.",
    remedy: "See `microceph COMMAND --help`, or `microcephd --help` for the daemon.",
  },
  BODY_TOO_LARGE: {
    http: 413,
    exit: 2,
    meaning: "The request exceeds the API's limit of 1 MiB, or the web page's limit of 64 KiB.",
    remedy: "Check that you specified the right file, or split the request. Nothing was changed.",
  },
  TOO_MANY_CONNECTIONS: {
    http: 429,
    exit: 3,
    meaning:
      "The daemon has reached its limit of concurrent requests. The limit is 512, and another 64 are reserved for the `microceph` command.",
    remedy: "Stop the program that holds connections or event streams open. `ss -xp` lists the connections.",
  },
  DAEMON_NOT_RUNNING: {
    http: 503,
    exit: 3,
    meaning: "microcephd does not respond on the control socket.",
    remedy:
      "Start microcephd. If it does not start, `journalctl -u microcephd` or `snap logs microceph` shows why. If it uses a different state directory, pass that directory with --state-dir.",
  },
  DAEMON_RUNNING: {
    http: 409,
    exit: 4,
    meaning: "Another microcephd is already using this state directory.",
    remedy: "Use the running daemon, or stop it first.",
  },
  PERMISSION_DENIED: {
    http: 403,
    exit: 1,
    meaning: "This user has no permission to open the control socket or a file.",
    remedy:
      "Run the command as root or as a member of the microceph group. If root is denied too, check AppArmor: `journalctl -k | grep apparmor`.",
  },
  CONFIRMATION_NEEDED: {
    http: 409,
    exit: 4,
    meaning: "The web page requested a destructive action without the phrase that confirms it.",
    remedy: "Type the phrase exactly as it is shown. Nothing was changed.",
  },
  LOGIN_NEEDED: {
    http: 401,
    exit: 3,
    meaning:
      "The request to the web page has no session, or the sign-in link was already used or has expired.",
    remedy: "Sign in with your account, or run `microceph ui` on a member and open the link that it prints.",
  },
  CREDENTIALS_REFUSED: {
    http: 401,
    exit: 3,
    meaning:
      "The sign-in to the web page failed, because the account name, the password or the two-step code is wrong.",
    remedy:
      "Try again. If you have lost the password or the authenticator app, run `microceph account set-password NAME` on a member.",
  },
  CODE_NEEDED: {
    http: 401,
    exit: 3,
    meaning: "The account uses two-step sign-in, and the request has no code.",
    remedy: "Enter the six digits that your authenticator app shows.",
  },
  PASSWORD_UNCONFIRMED: {
    http: 504,
    exit: 1,
    meaning:
      "Ceph did not confirm a share user's new password. Within about five minutes of its next answer, all hosts accept either only the old password or only the new one.",
    remedy: "Repeat the change until it succeeds.",
  },
  PASSWORD_WRONG: {
    http: 403,
    exit: 4,
    meaning:
      "A share user's password was not changed, because the user name or the current password is wrong.",
    remedy: "Try again, or ask an administrator to set a new password for you.",
  },
  TOO_MANY_ATTEMPTS: {
    http: 429,
    exit: 3,
    meaning: "Too many passwords or passphrases have been tried on the web page.",
    remedy: "Wait, or run `microceph ui` on a member and open the link that it prints.",
  },
  REQUEST_REPEATED: {
    http: 409,
    exit: 4,
    meaning:
      "The browser repeated a request after its connection broke. The request was not executed a second time.",
    remedy: "Check the page's history for the outcome of the first request.",
  },
  NOT_INITIALIZED: {
    http: 503,
    exit: 3,
    meaning: "This node is not a member of a cluster yet.",
    remedy:
      "Three new machines on one network form a cluster automatically; `microceph waitready` waits until they have done so. `microceph mesh status` shows what this node is waiting for, such as your approval on a member of an existing cluster. To create a new cluster with only one or two machines, run `microceph cluster bootstrap`.",
  },
  NOT_READY: {
    http: 503,
    exit: 3,
    meaning: "The node, the cluster or a service is not ready yet.",
    remedy: "Check `microceph mesh status` and `microceph status`, then try again.",
  },
  ALREADY_INITIALIZED: {
    http: 409,
    exit: 4,
    meaning: "The node is already a member of a cluster.",
    remedy: "Run `microceph status` to see the cluster. Nothing was changed.",
  },
  NOT_FOUND: {
    http: 404,
    exit: 1,
    meaning: "The requested object does not exist.",
    remedy:
      "Check the name. `microceph find` searches for files, `microceph mesh status` lists the nodes, and other objects have a `list` command.",
  },
  AMBIGUOUS_NODE: {
    http: 409,
    exit: 2,
    meaning: "The name or ID prefix matches more than one node.",
    remedy: "Use one of the node IDs (PeerIds) that the message lists, or a longer prefix.",
  },
  AMBIGUOUS_CLUSTER: {
    http: 409,
    exit: 2,
    meaning: "Several discovered clusters could be meant.",
    remedy: "Use the cluster ID instead. `microceph mesh status` lists the discovered clusters.",
  },
  NO_PUBLIC_NETWORK: {
    http: 409,
    exit: 3,
    meaning: "This node has no IP address that a cluster can use.",
    remedy:
      "Assign an address that is neither loopback nor link-local to an interface, then try again. To create a cluster that needs no network, run `microceph cluster bootstrap --mon-ip 127.0.0.1`.",
  },
  HOST_LOCAL: {
    http: 409,
    exit: 4,
    meaning: "The cluster is host-local: Ceph uses the address 127.0.0.1, which other hosts cannot reach.",
    remedy: "Move the cluster to a network first: `microceph cluster network set --public SUBNET --move`.",
  },
  NO_QUORUM: {
    http: 503,
    exit: 3,
    meaning: "A majority of the voters is unreachable, so the cluster cannot make changes.",
    remedy:
      "Bring the offline voters back; `microceph mesh status` lists them. You can still read and change settings on this node.",
  },
  CLASS_NEEDED: {
    http: 409,
    exit: 4,
    meaning:
      "A new pool cannot have a device class while the existing pools have none. The cluster does not choose a class for the existing pools, because that could put their data at risk.",
    remedy:
      "Give the existing pools a class, for example with `microceph pool set-class --default --class hdd`, or omit --class. Nothing was changed.",
  },
  CONSENT_NEEDED: {
    http: 409,
    exit: 4,
    meaning:
      "The change needs your confirmation, because it would move much data, or because the cluster would survive fewer failures.",
    remedy: "To let the data move, run the command again with --yes. Nothing was changed.",
  },
  ZONE_NEEDED: {
    http: 409,
    exit: 4,
    meaning: "Replicas are spread over racks, and this host is in no rack, so it cannot take the disk.",
    remedy:
      "Give the host its zone first: `microceph cluster zone set NODE ZONE --yes`. To see the zones of the other hosts, run `microceph cluster zone list`.",
  },
  DB_DEVICE_NEEDED: {
    http: 409,
    exit: 4,
    meaning: "The OSD has its DB or WAL on a separate device, which the replacement cannot use.",
    remedy:
      "To keep everything on the new disk, add --without-db. To use another DB device, run `microceph disk add PATH --db-device PATH` (with --encrypt if the old OSD is encrypted), and then remove the old OSD. Nothing was changed.",
  },
  MDS_NEEDED: {
    http: 409,
    exit: 4,
    meaning: "Each file system needs its own metadata server, and each member runs at most one.",
    remedy:
      "Use a directory of an existing file system, or start a metadata server on another member: `microceph enable mds --target NODE`.",
  },
  CONVERSION_UNCONFIRMED: {
    http: 409,
    exit: 4,
    meaning:
      "The conversion would reduce the pools from four replicas to three, so it needs your confirmation. Each of the three replicas would be on a different host.",
    remedy: "To convert the pools, run the command again with --yes. Nothing was changed.",
  },
  OSD_NEEDED: {
    http: 409,
    exit: 4,
    meaning: "The operation would leave too few OSDs, or too little free space, for the replicas of a pool.",
    remedy:
      "Add a disk first with `microceph disk add`, or follow the advice in the message. Nothing was changed.",
  },
  REMOVAL_TOO_LATE: {
    http: 409,
    exit: 4,
    meaning: "There is no removal to cancel: the OSD is already removed, or its removal was never requested.",
    remedy: "To reuse the disk of a removed OSD, run `microceph disk add PATH --wipe`.",
  },
  LAST_MEMBER: {
    http: 409,
    exit: 4,
    meaning: "The only member of a cluster cannot leave, because no other member can take its data.",
    remedy:
      "Add another member first. To destroy the cluster and its data instead, stop the daemon and delete its state directory.",
  },
  MEMBER_ALIVE: {
    http: 409,
    exit: 4,
    meaning: "The member is online, so it cannot be removed as dead.",
    remedy:
      "Run the command without --dead. The member then moves its data and roles to other members first. Nothing was changed.",
  },
  MEMBER_LEAVING: {
    http: 409,
    exit: 4,
    meaning: "The member is being removed, so it accepts no new disks or services.",
    remedy:
      "Cancel the removal first (`microceph cluster remove NODE --cancel`), or choose another member. Nothing was changed.",
  },
  MEMBER_DEAD: {
    http: 409,
    exit: 4,
    meaning: "The member is unreachable, so it cannot hand over its data and roles.",
    remedy:
      "Bring the member back online. If only its system disk has failed, reinstall the host without erasing its data disks, admit it, and run `microceph cluster take-back NODE`. Only if the member is permanently lost, remove it with `microceph cluster remove NODE --dead`. Nothing was changed.",
  },
  WISH_CONFLICT: {
    http: 409,
    exit: 4,
    meaning:
      "A daemon cannot be moved, because you explicitly enabled it on the source member or disabled it on the destination member.",
    remedy:
      "Undo that setting first. If you enabled the daemon on the source member, run `microceph disable SERVICE --target SOURCE`. If you disabled the daemon on the destination member, run `microceph enable SERVICE --target DESTINATION`.",
  },
  NOTHING_TO_MOVE: {
    http: 409,
    exit: 1,
    meaning: "The requested migration would change nothing.",
    remedy:
      "`microceph status` shows the roles of each member. A role can move only to a member that does not have that role yet.",
  },
  DOWNGRADE_UNCONFIRMED: {
    http: 409,
    exit: 4,
    meaning:
      "The change narrows the failure domain (for example from host to OSD), so replicas of the same data could be stored on the same host or rack. A removal also gets this error if the cluster would no longer survive a failure that it survives now.",
    remedy:
      "To accept this, run the command again with --yes. To remove OSDs while replicas are spread over racks, narrow the failure domain first: `microceph cluster failure-domain set host --force`.",
  },
  RULE_NOT_OURS: {
    http: 409,
    exit: 4,
    meaning: "The default CRUSH rule is a custom rule, and MicroCeph never changes custom rules.",
    remedy:
      "To let MicroCeph manage the failure domain, set osd_pool_default_crush_rule to one of the microceph_auto_… rules.",
  },
  ENCRYPTION_UNSUPPORTED: {
    http: 409,
    exit: 3,
    meaning: "This node cannot encrypt disks because a program or kernel feature is missing.",
    remedy: "Install what is missing, then check again with `microceph disk encryption-support`.",
  },
  ENCRYPTION_NEEDED: {
    http: 409,
    exit: 4,
    meaning: "All disks of the cluster are encrypted, and Ceph would copy their data to an unencrypted disk.",
    remedy:
      "Use a block device, on a node that passes `microceph disk encryption-support`. To store data unencrypted, run `microceph disk add` with --without-encryption. Nothing was changed.",
  },
  NOT_ENCRYPTED: {
    http: 409,
    exit: 4,
    meaning: "The OSD is not encrypted, so it has no key to rotate.",
    remedy:
      "You can enable encryption only when you create an OSD: `microceph disk add --encrypt`. Nothing was changed.",
  },
  DISK_KEY_LOST: {
    http: 409,
    exit: 4,
    meaning:
      "The recovery has finished, but the monitors might have lost the key of an encrypted OSD. That OSD is still running. Without the key, its disk cannot be unlocked after the next restart.",
    remedy:
      "Do not restart the OSD's host. Replace the OSD with `microceph disk replace OSD PATH --encrypt`.",
  },
  ENCRYPTION_KEY_WRONG: {
    http: 409,
    exit: 4,
    meaning: "The key that the monitors store for an encrypted OSD does not unlock its disk.",
    remedy:
      "Check that this is the right disk; `microceph disk list` shows the disk of each OSD. Nothing was changed.",
  },
  LEASE_LOST: {
    http: 503,
    exit: 3,
    meaning: "Another voter became the leader during the operation.",
    remedy: "The new leader continues the work in progress. If your command failed, run it again.",
  },
  STALE_DECISION: {
    http: 409,
    exit: 4,
    meaning:
      "A planned change to the cluster (a decision) was not executed, because a later decision replaced it.",
    remedy: "No action is needed. The cluster executes the later decision instead.",
  },
  CANCEL_NOT_ACKNOWLEDGED: {
    http: 409,
    exit: 4,
    meaning:
      "A change to the cluster (a decision) cannot be cancelled yet, because the responsible node has not acknowledged the cancellation. That node might still be executing the change.",
    remedy:
      "Bring the node that executes the decision back online. The decision is then completed or cancelled automatically.",
  },
  DEADLINE_EXCEEDED: {
    http: 504,
    exit: 1,
    meaning: "The operation timed out.",
    remedy:
      "Check `microceph status`, then try again. Work that has already started is completed or rolled back automatically.",
  },
  CANCELLED: {
    http: 499,
    exit: 1,
    meaning: "The operation was cancelled, or the daemon is stopping.",
    remedy:
      "Run the command again if you still need it. Work that has already started is completed or rolled back.",
  },
  NOT_CANCELLABLE: {
    http: 409,
    exit: 4,
    meaning:
      "This kind of job cannot be cancelled. Only disk and member removals, upgrades and rolling restarts can stop part-way.",
    remedy: "Wait for the job to finish (`microceph jobs show ID`), then undo its changes.",
  },
  PORT_IN_USE: {
    http: 500,
    exit: 1,
    meaning: "Another process is listening on a port that the daemon needs.",
    remedy:
      "Stop that process (`ss -ltnp` shows it), or start microcephd with a different --lobby-port or --mesh-port.",
  },
  ADDRESS_UNAVAILABLE: {
    http: 500,
    exit: 1,
    meaning: "The daemon cannot listen on the configured address on this host.",
    remedy: "Ports below 1024 require root. Use --lobby-port and --mesh-port to choose other ports.",
  },
  MISSING_PROGRAM: {
    http: 500,
    exit: 3,
    meaning: "A required program is not installed.",
    remedy:
      "Install the missing program. Ceph and etcd are in the packages ceph-mon, ceph-mgr, ceph-osd, ceph-mds, ceph-common and etcd-server (3.4 or later).",
  },
  PROGRAM_FAILED: {
    http: 500,
    exit: 1,
    meaning: "An external program exited with an error.",
    remedy: "Fix the cause that the message reports, then try again. The program's log has its full output.",
  },
  DISK_FULL: {
    http: 507,
    exit: 1,
    meaning: "The file system that holds the state directory is full.",
    remedy: "Free some space on that file system, then try again. No partly written file is left behind.",
  },
  STATE_READ_ONLY: {
    http: 507,
    exit: 1,
    meaning:
      "The file system that holds the state directory is mounted read-only. Linux remounts a file system read-only automatically after disk errors.",
    remedy:
      "Look for disk errors with `journalctl -k -p err`. If there are any, switch the host off, check the disk's cables, and switch it on. If the fault returns, replace the system disk and install MicroCeph Mesh again, without erasing the data disks. Only if there are no disk errors, remount the file system read-write and restart microcephd.",
  },
  NEEDS_ROOT: {
    http: 403,
    exit: 2,
    meaning: "The operation requires root privileges.",
    remedy: "Run the command as root.",
  },
  STATE_CORRUPT: {
    http: 500,
    exit: 1,
    meaning: "A state file of the daemon is unreadable or corrupt.",
    remedy:
      "Restart microcephd on that node. It restores a damaged file from its spare copy or from the other members. If the error remains for the file of a gateway, rename the file, and then disable and enable that gateway.",
  },
  FORMAT_TOO_OLD: {
    http: 500,
    exit: 4,
    meaning:
      "`update run` has tried this version on a member of a cluster whose format is older than the previous release's.",
    remedy:
      "The member returns to its previous package by itself. Stop microcephd on all members, and then install this version on each of them by hand.",
  },
  STATE_TOO_NEW: {
    http: 500,
    exit: 4,
    meaning: "A state file of the daemon was written by a newer version.",
    remedy:
      "Install the version of MicroCeph Mesh that wrote the file, or a newer version. Nothing was changed.",
  },
  CEPH_UNREACHABLE: {
    http: 503,
    exit: 3,
    meaning: "The Ceph monitors do not respond.",
    remedy: "Bring a majority of the monitors back online (`microceph status` lists them), then try again.",
  },
  CEPH_REFUSED: {
    http: 409,
    exit: 1,
    meaning: "Ceph rejected a command.",
    remedy: "The message quotes Ceph's error. Run `microceph status` to check Ceph's health.",
  },
  CEPH_DAEMON_DOWN: {
    http: 503,
    exit: 3,
    meaning: "A Ceph daemon on this node is not running or does not respond on its admin socket.",
    remedy: "The daemon is restarted automatically. If it stays down, check its log in the state directory.",
  },
  PATH_TOO_LONG: {
    http: 400,
    exit: 2,
    meaning: "The path of a Unix socket would exceed the Linux limit of 107 bytes.",
    remedy: "Use a state directory with a shorter path (--state-dir).",
  },
  DISK_TOO_SMALL: {
    http: 400,
    exit: 2,
    meaning: "The disk or loop file is too small for an OSD.",
    remedy: "Use a larger disk. An OSD needs at least 512 MiB; 4 GiB or more is recommended.",
  },
  DISK_CHANGED: {
    http: 409,
    exit: 4,
    meaning:
      "A job stopped, because it cannot prove that a disk is still the one that you chose. The names of disks can change when a host restarts.",
    remedy: "Find the disk's present name with `microceph disk list`, then run the command with that name.",
  },
  DISK_FAULTY: {
    http: 409,
    exit: 4,
    meaning:
      "The new disk of a replacement does not store what is written to it. The old disk was not changed.",
    remedy: "Check the new disk's cables and run the command again, or use another disk.",
  },
  DISK_NOT_ERASED: {
    http: 409,
    exit: 4,
    meaning: "The disk of a removed OSD could not be overwritten, so its data is still readable.",
    remedy: "Erase the disk with another tool, or destroy it, before you give it away.",
  },
  DISK_NOT_EXPANDED: {
    http: 409,
    exit: 4,
    meaning: "The disk was enlarged, but the OSD's store cannot be expanded to the new size.",
    remedy:
      "If the message names Ceph's version, upgrade Ceph and repeat the command. Otherwise, replace its disk with `microceph disk replace OSD PATH`.",
  },
  DISK_IN_USE: {
    http: 409,
    exit: 4,
    meaning: "The disk is read-only, mounted, partitioned or in use, or it contains data.",
    remedy:
      "Choose another disk (`microceph disk list`). If the only obstacle is old data that you no longer need, add --wipe. This option never affects a disk that is in use or belongs to an OSD.",
  },
  CLUSTER_NOT_CHOSEN: {
    http: 403,
    exit: 4,
    meaning:
      "Nobody has chosen this cluster on the node, so the node does not let other members erase or import its own data.",
    remedy: "If the machine is yours, run `microceph mesh join` on the machine itself, and try again.",
  },
  TOKEN_REFUSED: {
    http: 403,
    exit: 4,
    meaning:
      "The cluster rejected the join token: another node used it, it was revoked or has expired, or admission is closed.",
    remedy:
      "Create a new token on a member: `microceph cluster add NAME`. If admission is closed, open it on a member: `microceph mesh admission approve`.",
  },
  NAME_TAKEN: {
    http: 409,
    exit: 4,
    meaning: "The name is already in use, or it conflicts with the name of an existing service.",
    remedy: "Choose a different name, or remove the existing object first.",
  },
  FILE_SYSTEM_EXPORTED: {
    http: 409,
    exit: 4,
    meaning: "A file system cannot be removed while it has NFS exports.",
    remedy:
      "List the exports with `microceph nfs export list`, and remove each with `microceph nfs export remove PSEUDO-PATH`.",
  },
  CEPHFS_SESSION_LOST: {
    http: 503,
    exit: 3,
    meaning:
      "An operation on files lost its CephFS session, for example after a network failure. Ceph may not have stored its last changes.",
    remedy:
      "When `microceph status` shows that the file system is available, run the command again. It writes the missing data.",
  },
  CEPHFS_MOUNT_FAILED: {
    http: 503,
    exit: 3,
    meaning:
      "This member could not mount a file system. The member needs a temporary mount to read or restore files.",
    remedy:
      "Check with `microceph fs list` that a metadata server serves the file system. The member needs permission to mount file systems, and either ceph-fuse and /dev/fuse or the kernel module ceph. Unprivileged containers do not meet these requirements.",
  },
  SNAPSHOT_LIMIT: {
    http: 409,
    exit: 1,
    meaning: "The share or file system has reached Ceph's limit on snapshots (100 by default).",
    remedy: "Remove snapshots that you no longer need with `microceph snapshot remove`.",
  },
  SNAPSHOT_IN_USE: {
    http: 409,
    exit: 4,
    meaning: "A restore, a backup or a cloned image depends on the snapshot.",
    remedy: "Wait until the restore or backup has ended, or flatten the clone with `rbd flatten`.",
  },
  SNAPSHOT_SCHEDULE_CONFLICT: {
    http: 409,
    exit: 4,
    meaning: "The directory has a snapshot schedule that was created with Ceph's own commands.",
    remedy: "Keep that schedule, or remove it with `ceph fs snap-schedule remove` and set the policy again.",
  },
  IMPORT_SOURCE_FAILED: {
    http: 502,
    exit: 1,
    meaning: "The directory, disk or server from which files are imported cannot be read, or is empty.",
    remedy:
      "Check the source's address, the user and the password, and that the disk is connected. Then repeat the import. The files that have arrived are not copied again.",
  },
  IMPORT_REFUSED: {
    http: 409,
    exit: 4,
    meaning:
      "The files do not fit into the cluster or the share's quota, or the destination is not a folder.",
    remedy: "Free some space, raise the quota, or choose another folder with --path or --to.",
  },
  IMPORT_INCOMPLETE: {
    http: 500,
    exit: 1,
    meaning: "An import has ended, but the share lacks some files of the source.",
    remedy:
      "Correct the reported causes, and repeat the import. To keep both versions of a file, first rename the one in the share.",
  },
  RESTORE_REFUSED: {
    http: 409,
    exit: 4,
    meaning:
      "The restore could damage data that is in use, its destination exists, its data does not fit, or the path to restore leads through a symbolic link.",
    remedy:
      "Close the file, unmap the image or make room, and try again. You can also restore to a new name.",
  },
  RESTORE_FAILED: {
    http: 500,
    exit: 1,
    meaning: "A restore from a snapshot stopped before it was complete.",
    remedy: "Fix the reported problem, and run the command again.",
  },
  USED_BY_SHARE: {
    http: 409,
    exit: 4,
    meaning: "A share uses this file system or NFS export.",
    remedy:
      "Change the share with `microceph share set NAME`, or remove it with `microceph share remove NAME`. The share's files are kept.",
  },
  SHARE_CHANGED: {
    http: 409,
    exit: 4,
    meaning:
      "Another command changed the same option of the share while this change was waiting, for example for Ceph's monitors.",
    remedy:
      "Check the share with `microceph share show NAME`. If you still want the change, run the command again.",
  },
  SHARE_EXPOSED: {
    http: 409,
    exit: 4,
    meaning:
      "The request could expose private files. An NFS export or a client's key would reach the share, or the share would give users access to kept or restored files that they may not have had.",
    remedy:
      "Put the share into another file system with --fs, remove the export with `microceph nfs export remove`, or narrow the key with `microceph connect KIND NAME --narrow`. Nothing was changed.",
  },
  SECOND_WRITER: {
    http: 409,
    exit: 4,
    meaning:
      "A directory would be writable through both SMB and NFS. Neither protocol sees the other's locks and caches, so files could be corrupted.",
    remedy:
      "Remove the export that the message names with `microceph nfs export remove PSEUDO-PATH`, and then run the command again.",
  },
  MEMBERS_NOT_UPGRADED: {
    http: 409,
    exit: 4,
    meaning:
      "Some members run a version that does not support this service or setting. Those members would stop working, or would apply the setting wrongly.",
    remedy:
      "Install the current package on every member, or remove members that are gone for good. Then try again.",
  },
  NFS_CLIENTS_HIDDEN: {
    http: 409,
    exit: 4,
    meaning:
      "While the ingress forwards NFS (`enable ingress --service nfs`), the NFS gateways see the address of the ingress instead of each client's address. The gateways therefore cannot serve an export that is restricted to certain clients.",
    remedy:
      "Run a single NFS gateway directly on the virtual IP, so that the gateway sees the clients' addresses. Remove NFS from the ingress with `microceph enable ingress --service rgw --service dashboard`, and then run `microceph enable nfs --cluster-id ID --follow-vip --bind-port 2049`.",
  },
  REMOTE_IN_USE: {
    http: 409,
    exit: 4,
    meaning: "A remote site cannot be removed while images or directories are replicated with it.",
    remedy:
      "Disable replication first: `microceph replication disable rbd POOL` or `microceph replication disable cephfs --volume NAME`. `microceph replication list rbd` and `microceph replication list cephfs` show what is replicated.",
  },
  REPLICATION_CONFLICT: {
    http: 409,
    exit: 4,
    meaning:
      "The images are already replicated in a different mode or in the opposite direction, or the other site is not ready to copy them. Or the request would overwrite a directory at the other site, or pause its mirroring.",
    remedy: "Run `microceph replication list rbd` to see how each image is replicated.",
  },
  REPLICATION_INCOMPLETE: {
    http: 500,
    exit: 1,
    meaning: "Only some of the images were promoted or demoted.",
    remedy:
      "Fix the reported problem and run the command again. To promote while the other site is unreachable or not demoted, add --yes-i-really-mean-it.",
  },
  RESET_REFUSED: {
    http: 409,
    exit: 4,
    meaning:
      "The node cannot be reset, because it still has OSDs or because a cluster might still depend on it.",
    remedy:
      "Leave the cluster first (`microceph cluster leave`), or run `microceph cluster reset --keep-disks`.",
  },
  DUPLICATE_NODE: {
    http: 409,
    exit: 4,
    meaning: "Two machines have the identity of one member, usually because one is a clone of the other.",
    remedy: "Power off the clone, or run `microceph cluster reset --keep-disks` on the clone.",
  },
  RECOVERY_REFUSED: {
    http: 409,
    exit: 4,
    meaning:
      "The recovery was refused: it is not needed, it cannot run on this node, or the nodes given with --lost differ from the nodes that are unreachable.",
    remedy: "Run `microceph cluster recover --dry-run` to see the last known state of each member.",
  },
  RECOVERY_UNCONFIRMED: {
    http: 409,
    exit: 4,
    meaning:
      "You must confirm each lost voter by name, because a recovery discards any cluster changes that only the lost voters had recorded.",
    remedy: "Make sure that the lost voters are powered off and stay off, then specify each with --lost.",
  },
  FILE_SYSTEM_DAMAGED: {
    http: 409,
    exit: 1,
    meaning: "The repair of a file system has failed, or has left some files or directories damaged.",
    remedy:
      "If the message lists damaged paths, keep the file system, and restore only those paths with `microceph backup restore SHARE --path PATH`. If the file system stays offline, replace it from a backup as the manual describes. Do not remove the file system unless `microceph backup verify --all` succeeds.",
  },
  PLACEMENT_REFUSED: {
    http: 400,
    exit: 4,
    meaning: "The placement policy cannot be applied, or it forbids this operation.",
    remedy: "`GET /1.0/placement` shows the policy. Replace it with PUT, or remove it with DELETE.",
  },
  PLACEMENT_BUSY: {
    http: 409,
    exit: 1,
    meaning: "Another placement policy is being applied. This request has changed nothing.",
    remedy: "Send the request again when the other one has finished.",
  },
  PLACEMENT_FAILED: {
    http: 500,
    exit: 1,
    meaning:
      "The placement policy was not applied completely, because an S3 gateway could not be started or the member restarted.",
    remedy: "Correct the reported cause, and send the policy again.",
  },
  ADOPTION_REFUSED: {
    http: 400,
    exit: 4,
    meaning:
      "The Ceph cluster to adopt does not respond or does not match the given details. Nothing was changed.",
    remedy:
      "Compare your input with the output of `ceph fsid`, `ceph mon dump` and `ceph auth get client.admin` on a host of that cluster.",
  },
  CEPH_NOT_OURS: {
    http: 409,
    exit: 4,
    meaning:
      "Another tool deployed this Ceph cluster. MicroCeph Mesh has adopted the cluster, but does not manage the part that you tried to change.",
    remedy:
      "Make the change with the tool that deployed Ceph, or let this cluster take full control of Ceph; see `microceph cluster take-over --dry-run`.",
  },
  CLIENT_NEEDS_MONITOR: {
    http: 409,
    exit: 4,
    meaning:
      "After this change, none of the monitor addresses that an external client knows would be valid, so the client might be unable to connect.",
    remedy:
      "Run `microceph connect KIND NAME` again and paste its output on the client. If the client no longer exists, run `microceph connect remove NAME`.",
  },
  CLIENT_CONNECTED: {
    http: 409,
    exit: 4,
    meaning:
      "The command would replace or remove a key that a connected client, or a member's kernel, is using. That client could hang or lose unwritten data.",
    remedy:
      "Stop, unmap or unmount the clients listed in the message, and run the command again. To go ahead regardless, add `--disconnect-clients` (`--force` for `connect remove`).",
  },
  CEPH_RELEASES_DIFFER: {
    http: 409,
    exit: 4,
    meaning:
      "This member's Ceph is more than two major releases older or newer than the Ceph that the monitors run.",
    remedy:
      "Use `microceph cluster upgrade run` to upgrade the members that run the older Ceph, by at most two releases at a time. Alternatively, install the cluster's Ceph release on this member.",
  },
  MOVE_REFUSED: {
    http: 409,
    exit: 4,
    meaning: "The daemon cannot be moved safely from or to the MicroCeph snap.",
    remedy: "Run `microceph cluster move-in` to see who manages each daemon and what blocks its move.",
  },
  BACKUP_PASSPHRASE_WRONG: {
    http: 403,
    exit: 4,
    meaning: "The passphrase does not open the backup repository. Nothing was changed.",
    remedy:
      "Enter the repository's current passphrase. If the passphrase that the cluster has stored is wrong, repeat `microceph backup target add NAME URL`.",
  },
  BACKUP_TARGET_UNREACHABLE: {
    http: 503,
    exit: 3,
    meaning:
      "The backup disk is not mounted, or the server does not answer or refuses the credentials. Earlier backups are intact.",
    remedy: "Check that the backup disk is connected, or that the server is running, and try again.",
  },
  BACKUP_TARGET_FULL: {
    http: 507,
    exit: 1,
    meaning: "The backup target has no free space. Earlier backups are intact.",
    remedy:
      "Free some space or add a larger backup target, or store fewer backups with `microceph backup target set --keep RULE --yes` or `--exclude SOURCE`. `microceph backup forget SOURCE` frees the space of a deleted or excluded source. Then run `microceph backup run`.",
  },
  BACKUP_TARGET_LOCKED: {
    http: 409,
    exit: 3,
    meaning: "Another program has locked the backup repository.",
    remedy: "Wait for that program to finish. The lock of a lost host expires after 30 minutes.",
  },
  BACKUP_INCOMPLETE: {
    http: 500,
    exit: 1,
    meaning:
      "The backup or restore failed for some sources (such as shares or images). It succeeded for all other sources, and earlier backups are intact.",
    remedy:
      "Fix the reported problem, and run the command again. To leave a source out of backups, use `microceph backup target set --exclude SOURCE`.",
  },
  BACKUP_DAMAGED: {
    http: 500,
    exit: 1,
    meaning: "A part of the backup cannot be read, or differs from the original.",
    remedy:
      "Back up to another backup target first. Then repair the repository as the manual describes, and run `microceph backup verify`.",
  },
  BACKUP_REFUSED: {
    http: 409,
    exit: 4,
    meaning:
      "The backup cannot be created or restored with this file, passphrase or node. Nothing was changed.",
    remedy:
      "Check the file and the passphrase. A backup must be created on a voter, and must be restored on a node that is not in a cluster.",
  },
  LOCATE_UNSUPPORTED: {
    http: 409,
    exit: 4,
    meaning:
      "The disk has no LED that Linux can control. Most SATA ports and USB enclosures have no such LED.",
    remedy: "Shut the host down, and find the disk by the serial number on its label.",
  },
  MAINTENANCE_FAILED: {
    http: 409,
    exit: 4,
    meaning: "A step of entering or exiting maintenance was refused or failed.",
    remedy:
      "Fix the step that failed, then run the command again. `--force` ignores failed checks, at your own risk. To switch off a cluster's only node, run `microceph cluster shutdown` instead.",
  },
  NO_RELEASE: {
    http: 409,
    exit: 3,
    meaning: "No repository of updates is configured, or it has no release for this cluster.",
    remedy: "Run `microceph update channel` to see the repository and the channel, or to change them.",
  },
  RELEASE_REFUSED: {
    http: 409,
    exit: 4,
    meaning:
      "A member cannot install the release, for example because it lacks space or a dependency, or because the release is older or skips a version of Ceph or etcd. The release was not installed on that member.",
    remedy: "Fix the reported problem, and run the command again.",
  },
  UPDATES_HELD: {
    http: 409,
    exit: 4,
    meaning: "Updates are on hold.",
    remedy: "To allow updates, run `microceph update unhold`.",
  },
  UPDATE_UNREACHABLE: {
    http: 502,
    exit: 1,
    meaning: "The repository or a package could not be read.",
    remedy:
      "Check that the repository that `microceph update channel` shows is spelt correctly, and that one member can reach its server or has mounted its disk. Then run the command again. A download continues where it stopped.",
  },
  UPDATE_UNVERIFIED: {
    http: 409,
    exit: 4,
    meaning:
      "A signature or a hash of the repository is wrong, or its index is older than one that the cluster has seen. Nothing from it was installed.",
    remedy:
      "Compare the key's hash in `microceph update channel` with the publisher's, check the member's clock, and copy or publish the repository again. To accept an older index, set the repository again with `microceph update channel --source URL`.",
  },
  UPDATE_UNSUPPORTED: {
    http: 409,
    exit: 3,
    meaning: "`microceph update` manages only the Debian package.",
    remedy: "Update the snap with `snap refresh`, and the npm package with `npm install --global`.",
  },
  ROLLOUT_REFUSED: {
    http: 409,
    exit: 4,
    meaning:
      "An update or a reboot of the cluster cannot start, for example because another one is in progress, or because the cluster has a fault.",
    remedy: "Correct the reported cause, and run the command again. Nothing was changed.",
  },
  ROLLOUT_FAILED: {
    http: 409,
    exit: 4,
    meaning: "An update or a reboot of the cluster has stopped before its last step.",
    remedy:
      "`microceph update status` shows each step. To return to the version before an unfinished update, run `microceph update run --undo`. `microceph status` shows what else you can do.",
  },
  STOP_REFUSED: {
    http: 409,
    exit: 4,
    meaning: "A monitor or an OSD was not restarted, because data would be unavailable without it.",
    remedy:
      "Repeat the command when the cause has ended, which `microceph status` shows. Nothing was changed.",
  },
  UPGRADE_BLOCKED: {
    http: 409,
    exit: 4,
    meaning:
      "The upgrade cannot continue. The possible causes are degraded data, a monitor that is out of quorum, an OSD that cannot restart without making data unavailable, another running upgrade, and an unsupported step between Ceph releases.",
    remedy:
      "Fix the reported problem and run the command again; it resumes where it stopped. With --force, the upgrade does not wait for degraded data or missing daemons to recover. Data that has only one replica is then unavailable while its OSD restarts.",
  },
  DATA_LOSS_UNCONFIRMED: {
    http: 409,
    exit: 4,
    meaning:
      "The operation would delete data, or leave it with so few replicas that it survives fewer failures.",
    remedy: "To accept this, run the command again with --yes-i-really-mean-it.",
  },
  FULL_RATIO_REFUSED: {
    http: 409,
    exit: 4,
    meaning:
      "Ceph's full ratio was not raised, either because no OSD is full, or because an OSD has too little space left to do so safely.",
    remedy: "Run `microceph doctor`. Even while the cluster is full, you can add a disk or remove a pool.",
  },
  DAEMON_NEEDED: {
    http: 409,
    exit: 4,
    meaning:
      "The last running manager or metadata server cannot be disabled. A monitor cannot be disabled unless another member can run a replacement.",
    remedy:
      "Start a replacement first: `microceph enable mgr --target NODE` (or `mds`). For a monitor, add a member or bring an offline member back.",
  },
  TOO_MANY_MONITORS: {
    http: 409,
    exit: 4,
    meaning: "You requested monitors on more members than a cluster of this size needs.",
    remedy:
      "Disable another monitor first: `microceph disable mon --target NODE`. A cluster needs at least seven members to run five monitors.",
  },
  IMAGE_IN_USE: {
    http: 409,
    exit: 4,
    meaning: "A client, a clone, a mirror, a backup or a restore needs the image.",
    remedy:
      "Stop the virtual machine or unmap the image, or wait until the restore has ended. Then try again.",
  },
  POOL_FULL: {
    http: 409,
    exit: 4,
    meaning: "Ceph blocks all changes in the pool, because a disk is full or the pool's quota is used up.",
    remedy: "Follow the advice of `microceph status`, and try again.",
  },
  POOL_NEEDED: {
    http: 409,
    exit: 4,
    meaning: "The pool cannot be removed because it is in use.",
    remedy:
      "First disable or remove the service that uses the pool (`microceph disable rgw --all`, `microceph fs remove NAME`). If the message names images or buckets, flatten, move or delete them. If they could not be checked, --force skips them.",
  },
  SETTING_REFUSED: {
    http: 409,
    exit: 4,
    meaning:
      "This command cannot change the setting. For example, it refuses a Ceph option that ceph.conf or the OSD scheduler would override.",
    remedy:
      "Use the alternative given in the message. `microceph cluster network show` shows the networks, and `microceph cluster config list` shows the current options.",
  },
  GATEWAY_NEEDED: {
    http: 503,
    exit: 3,
    meaning: "No S3 gateway is running yet.",
    remedy:
      "Enable a gateway with `microceph enable rgw --https`. If one is already enabled, `microceph explain rgw` shows what it is waiting for.",
  },
  SERVICE_REFUSED: {
    http: 409,
    exit: 1,
    meaning:
      "A configured service could not start on a node, because the service's port is in use or a program is missing.",
    remedy:
      "Fix the reported problem, or choose another `--port` or `--target`. The cluster retries periodically until you run `microceph disable` for the service.",
  },
  ADDRESS_IN_USE: {
    http: 409,
    exit: 4,
    meaning: "Another host already uses the address that was requested as the virtual IP.",
    remedy: "Choose an unused address. `ip neigh show ADDRESS` shows which device responds to an address.",
  },
  NO_DHCP_LEASE: {
    http: 409,
    exit: 4,
    meaning: "No DHCP server has leased a usable address for the virtual IP.",
    remedy:
      "Check that the router is on. On a network without DHCP, or on a link that allows only one hardware address, such as Wi-Fi, choose an unused address: `microceph enable ingress --vip ADDRESS`.",
  },
  USER_HAS_BUCKETS: {
    http: 409,
    exit: 4,
    meaning: "The S3 user still owns buckets.",
    remedy:
      "Empty and remove the buckets first, or add --delete-objects --yes-i-really-mean-it to delete them with all their objects.",
  },
  BUCKET_NOT_EMPTY: {
    http: 409,
    exit: 4,
    meaning: "The bucket still holds objects, or earlier versions of objects.",
    remedy:
      "Empty the bucket first, or add --delete-objects --yes-i-really-mean-it to delete the bucket with everything in it.",
  },
  ALERT_NOT_DELIVERED: {
    http: 502,
    exit: 1,
    meaning: "The server of an alert channel did not accept a test message.",
    remedy:
      "Remove the cause, and test the channel again. To correct a URL or a password, remove the channel and add it again.",
  },
  UNSUPPORTED_BY_PEER: {
    http: 501,
    exit: 1,
    meaning: "The other node does not support this request.",
    remedy: "Upgrade both nodes to the same version.",
  },
  PEER_UNREACHABLE: {
    http: 502,
    exit: 1,
    meaning: "Another node is unreachable.",
    remedy:
      "Check microcephd on that node and the network between the nodes. `microceph mesh status` shows which members are online.",
  },
} as const satisfies Record<string, CodeEntry>;

export type ErrorCode = keyof typeof errorCodes;

export function isErrorCode(code: unknown): code is ErrorCode {
  return typeof code === "string" && Object.hasOwn(errorCodes, code);
}
