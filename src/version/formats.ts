/**
 * The first format that enables each thing. A format stands for what members store and send to each other, and a cluster
 * uses a format only when every member supports it. Use a thing only if `formatOf(member) >= formatFor.thing`.
 * docs/design/formats.md describes the switch, and how to add an entry.
 */
export const formatFor = {
  // Format 7 comes with version 0.5.0.
  /** A share can shut a user out. An earlier member would drop that list, and admit the user through a group. */
  deniedUsers: 7,
  /** A password that a user has chosen has a key of its own. An earlier gateway would go on accepting the former password. */
  ownPasswords: 7,
  /** The leader records the shares and buckets that are near their quotas. An earlier leader would never end such a record. */
  quotaFindings: 7,
  /** The leader adds all users, so that only one of two simultaneous requests succeeds. An earlier leader lacks that route. */
  usersAddedByLeader: 7,
  /** SMB encryption can be turned off. An earlier member would drop that setting, but report the gateway as deployed with it. */
  unencryptedSmb: 7,
  /** An open export that reaches shares is suspended. An earlier member's gateway would go on serving it. */
  suspendedExports: 7,
  /** The page keeps its certificates when S3 creates the authority. An earlier member would keep replacing them. */
  gatewayAuthority: 7,
  /** The virtual IP can be leased by DHCP. An earlier member would hold the address without renewing its lease. */
  leasedVirtualIp: 7,
  /** A cluster can be created with keys of the older type. An earlier member would replace them in its next update. */
  olderCipher: 7,
  /** Copies and gateways that the owner has not chosen follow the hardware. An earlier `set-rf` would not end that for a pool. */
  risingProtection: 7,
  /** An unchanged copy of files uses the checksums of an older copy. An earlier member would delete them with that copy. */
  sharedChecksums: 7,
  /**
   * An S3 or NFS gateway can have its own ports, which move with it, and an S3 gateway its own address. The placement
   * policy can describe S3 gateways. An earlier leader would give every gateway the cluster's settings.
   */
  memberGateways: 7,
  /** Among ten or more members, most links carry fewer heartbeats. An earlier member would close such a link as silent. */
  slowHeartbeats: 7,
  /** Deletions and renames by SMB are recorded. An earlier member's gateway would leave a gap that nobody reports. */
  changeRecord: 7,
  /** A share can have an ID that does not follow from its name. An earlier member would not find it, or take another's files. */
  shareIds: 7,
  /** The history records exact outcomes and their reasons. An earlier member would drop them, and never agree with the others. */
  historyEndings: 7,
} as const;

/** The format that is assumed if a journal, a `state.db` or a member names none. Formats 1 and 2 count as this format. */
export const initialFormat = 3;

/**
 * The oldest format that this version runs in, which is the previous release's. A member whose stored state is in an
 * older format opens that state, and raises it to this format.
 */
export const oldestFormat = 6;

/** The newest format that this version supports. */
export const newestFormat: number = Math.max(...Object.values(formatFor));
