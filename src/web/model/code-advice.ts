// What the page says about an error that has no advice of its own. The registry's remedies are worded for a terminal.
import type { ErrorCode } from "#errors/codes.ts";
import { mayRun, recommend, run, say, type Text } from "#health/text.ts";

type ByCode<Value> = Readonly<Partial<Record<string, Value>>>;

/** The message of these errors may be the output of a program, so it appears only below the headline. */
export const foreignOutputHeadlines: ByCode<string> = {
  INTERNAL: "an unexpected fault has occurred",
  PROGRAM_FAILED: "a program on the node has failed",
  CEPH_REFUSED: "the storage system has rejected the request",
} satisfies Partial<Record<ErrorCode, string>>;

const checkAndRetry = say`check the overview for a problem, and then try again`;
const switchNodesOn = say`switch the offline nodes on, check their network cables, and then try again${recommend("listNodes")}`;
const tryAgain = say`try again`;

/** An empty string stands for no advice, because the message says everything. */
export const codeAdvice: ByCode<Text | ""> = {
  USAGE: "",
  INTERNAL: say`try again. If the fault returns, choose “Save a problem report” under Checks, and report the fault`,
  PROGRAM_FAILED: checkAndRetry,
  CEPH_REFUSED: checkAndRetry,
  NOT_READY: checkAndRetry,
  DEADLINE_EXCEEDED: checkAndRetry,
  CEPH_DAEMON_DOWN: checkAndRetry,
  CEPHFS_MOUNT_FAILED: checkAndRetry,
  CEPHFS_SESSION_LOST: checkAndRetry,
  STOP_REFUSED: checkAndRetry,
  UPGRADE_BLOCKED: checkAndRetry,
  MAINTENANCE_FAILED: checkAndRetry,
  ROLLOUT_REFUSED: checkAndRetry,
  ROLLOUT_FAILED: say`the overview shows what you can do`,
  NO_QUORUM: switchNodesOn,
  CEPH_UNREACHABLE: switchNodesOn,
  PEER_UNREACHABLE: switchNodesOn,
  MEMBER_DEAD: switchNodesOn,
  LEASE_LOST: tryAgain,
  CANCELLED: "",
  NOT_CANCELLABLE: say`wait until the work has finished`,
  NOT_FOUND: "",
  NOT_INITIALIZED: say`wait until this node has joined a cluster`,
  NAME_TAKEN: say`choose another name`,
  SHARE_CHANGED: say`open the share's settings again, and repeat the change if you still want it`,
  MEMBER_ALIVE: say`close this dialog and open it again, so that the node can move its data first`,
  MEMBER_LEAVING: say`choose another node`,
  OSD_NEEDED: say`add a disk first${recommend("addDisk", {})}`,
  DOWNGRADE_UNCONFIRMED: say`add a disk first${recommend("addDisk", {})}`,
  DB_DEVICE_NEEDED: "",
  DISK_IN_USE: say`choose another disk`,
  DISK_CHANGED: say`choose the disk again`,
  DISK_TOO_SMALL: say`use a disk of at least 4 GiB`,
  DISK_FAULTY: say`check the new disk's cables and try again, or use another disk`,
  FULL_RATIO_REFUSED: say`to get more space, ${run("addDisk", {})}`,
  SNAPSHOT_LIMIT: say`delete the snapshots that you no longer need`,
  RESTORE_FAILED: say`correct the cause, and try again`,
  RELEASE_REFUSED: say`correct the cause, and try again`,
  IMPORT_REFUSED: say`free some space, raise the share's quota, or choose another folder`,
  USER_HAS_BUCKETS: say`delete the user's buckets first`,
  BUCKET_NOT_EMPTY: say`empty the bucket first, or choose to delete its objects too`,
  CLIENT_CONNECTED: say`stop using the storage on that client, and then try again`,
  ADDRESS_IN_USE: say`choose an unused address`,
  UPDATES_HELD: say`${mayRun("unholdUpdates")} first`,
  ALREADY_INITIALIZED: "",
  REMOVAL_TOO_LATE: say`to use the disk again, ${run("addDisk", {})}`,
  ENCRYPTION_UNSUPPORTED: say`install what is missing on the node, and then try again`,
  ENCRYPTION_NEEDED: say`use a disk in a node that supports encryption, or choose to store the data unencrypted`,
  ENCRYPTION_KEY_WRONG: say`check that this is the right disk`,
  DISK_KEY_LOST: say`do not restart the disk's node, and replace the disk${recommend("listDisks")}`,
  DISK_NOT_EXPANDED: say`if the message names Ceph's version, upgrade Ceph and try again. Otherwise replace the disk`,
  POOL_FULL: checkAndRetry,
  USED_BY_SHARE: say`change or remove the share instead`,
  SHARE_EXPOSED: say`end the access that the message names, and then try again`,
  SECOND_WRITER: say`remove the NFS export that the message names, and then try again${recommend("listExports")}`,
  GATEWAY_NEEDED: say`turn S3 on if it is off. Otherwise ${mayRun("explain", { subject: "rgw" })}`,
  SERVICE_REFUSED: say`correct the cause, and try again`,
  NO_DHCP_LEASE: say`check that the router is on, or enter an unused address`,
  BACKUP_PASSPHRASE_WRONG: say`add the backup target with the current passphrase of its backups`,
  BACKUP_TARGET_FULL: say`free some space, add a larger backup target, or keep fewer backups${recommend("listBackups")}`,
  BACKUP_INCOMPLETE: say`correct the cause, and try again`,
  BACKUP_DAMAGED: say`back up to another target first. Then repair the damaged backups as the manual describes`,
  NO_RELEASE: say`check the channel of the updates`,
  UPDATE_UNREACHABLE: say`check that a node can reach the repository of the updates, and then try again`,
  CONFIRMATION_NEEDED: say`type the phrase exactly as it is shown`,
} satisfies Partial<Record<ErrorCode, Text | "">>;
