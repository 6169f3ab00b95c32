/**
 * The first format that enables each thing. A format stands for what members store and send to each other, and a cluster
 * uses a format only when every member supports it. Use a thing only if `formatOf(member) >= formatFor.thing`.
 * docs/design/formats.md describes the switch, and how to add an entry.
 */
export const formatFor = {
  // Format 3 came with build 9f8c854.
  /** The journal records SMB gateways. */
  smb: 3,
  /** Gateways follow the virtual IP, because each member publishes whether it holds that address. */
  followingGateways: 3,

  // Format 4 came with version 0.2.0.
  /** The document is compacted, and concurrent changes of it are merged safely. */
  documentCompaction: 4,
  /** Groups, home folders, recycle bins, and shares with two writing protocols. */
  households: 4,
  /** Snapshot policies for images in a namespace, which an earlier leader would ignore. */
  namespacePolicies: 4,
  /** The leader counts the snapshots that are dated in the future. */
  futureSnapshotCounts: 4,
  /** The backup layout `parts`, which an earlier member can neither make nor restore. */
  backupParts: 4,
  /** A backup lists the files that it lacks. An earlier member would take it for whole, and delete the backups that hold them. */
  incompleteBackups: 4,
  /** Raft's heartbeat interval is 500 ms. An earlier voter starts an election after one second without a heartbeat. */
  slowRaftHeartbeat: 4,

  // Format 5 came with version 0.3.0.
  /** Every planned stop or erasure holds a permit in the journal. Before, an operation is checked but reserves nothing. */
  permits: 5,
  /** Relays for S3, which an earlier member would neither restart nor remove. */
  s3Relays: 5,
  /** Snapshots and backups are held after a mass change of files. An earlier member would let them expire. */
  snapshotHolds: 5,
  /** The leader raises the number of ingress hosts. An earlier member drops `isAutomatic` when it edits the ingress. */
  automaticIngressCount: 5,
  /** A rollout can leave its planned order. An earlier leader finds the next step by counting the turns. */
  reorderedRollouts: 5,
  /** A copy in a backup has no run tag, so no earlier version takes it for unused data. */
  backupHistory: 5,

  // Format 6 came with version 0.4.0.
  /** A down OSD is kept `in` while its data would not fit on the other OSDs. */
  osdHolds: 6,
  /** Data that was given up is recorded. An earlier member would back up the zeros, and let the intact copies expire. */
  lostData: 6,
  /** Advice uses `disk replace --add-first`. The leader destroys an OSD only if the replacement's job confirms it. */
  safeReplacements: 6,
  /** A share's sample favours large files and folders. An earlier member would give all sampled files equal weight. */
  weightedSamples: 6,
  /** A share can be exempt from the check for mass changes. An earlier member would still check it. */
  expectedMassChanges: 6,
  /** The manager's tick is longer at rest. An earlier member would stop an OSD without waiting for a new report. */
  longManagerTick: 6,
  /** A monitor is stopped before its removal. An earlier member would take that task for the order to continue alone. */
  stopBeforeRemoval: 6,
  /** A rollout can reboot one host. After its failure, an earlier member would recommend a reboot of all hosts. */
  singleReboots: 6,
  /** An unanswered request for a job is sent again with its key. An earlier member would start the job twice. */
  jobKeys: 6,

  // Format 7 comes with version 0.5.0.
  /** A share can shut a user out. An earlier member would drop that list, and admit the user through a group. */
  deniedUsers: 7,
  /** A password that a user has chosen has a key of its own. An earlier gateway would go on accepting the former password. */
  ownPasswords: 7,
  /** SMB encryption can be turned off. An earlier member would drop that setting, but report the gateway as deployed with it. */
  unencryptedSmb: 7,
  /** An open export that reaches shares is suspended. An earlier member's gateway would go on serving it. */
  suspendedExports: 7,
  /** The page keeps its certificates when S3 creates the authority. An earlier member would keep replacing them. */
  gatewayAuthority: 7,
} as const;

/** The format that every version reads. Nodes that read no newer format do not state their format. */
export const baseJournalFormat = 2;

/** The format of a journal, a `state.db` or a member that names no format. It includes formats 1 and 2. */
export const initialFormat = 3;

/**
 * The oldest format that this version runs in, which is the previous release's. A member whose stored state is in an
 * older format opens that state, and raises it to this format.
 */
export const oldestFormat = 6;

/** The newest format that this version supports. */
export const newestFormat: number = Math.max(...Object.values(formatFor));
