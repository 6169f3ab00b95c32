/** What a backup does not contain, by the kind of source. The manual's page on backups lists the same. */
const omissions = {
  share:
    "A backup of a share omits its snapshots, and the quotas and layouts of its subdirectories. Its snapshot policy is restored only when you rebuild a lost cluster with --yes.",
  fs: "A backup of a file system omits its snapshots, its NFS exports, and the quotas and layouts of its directories and subvolumes. Its snapshot policy is restored only when you rebuild a lost cluster with --yes.",
  image:
    "A backup of an image omits its snapshots, features, striping, metadata, data pool, mirroring and link to a template. Its snapshot policy is restored only when you rebuild a lost cluster with --yes.",
  bucket:
    "A backup of a bucket omits earlier versions, object lock, the block of public access, ACLs, tags, and the objects' owners, times and ETags.",
};

/** One sentence for each kind of source in the list. */
export function omissionsOf(sources: readonly { readonly source: string }[]): string[] {
  return Object.entries(omissions)
    .filter(([kind]) => sources.some(({ source }) => source.startsWith(`${kind}:`)))
    .map(([, sentence]) => sentence);
}
