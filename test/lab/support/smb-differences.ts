/** The cases of smbtorture that only a plain Samba on ext4 passes, by the reason for which our gateway differs. */
const differences: Readonly<Record<string, readonly string[]>> = {
  "Access applies to a whole share, so files have no owners or access control lists of their own.": [
    "smb2.acls-with-sysacl.MXAC-NOT-GRANTED",
    "smb2.acls-with-sysacl.NON-CANONICAL-ORDER",
    "smb2.acls-with-sysacl.OVERWRITE_READ_ONLY_FILE",
    "smb2.notify.security",
  ],
  "A connection has one channel, because a second one would bypass the virtual IP.": [
    "smb2.lock.replay_smb3_specification_multi",
  ],
  "CephFS does not allocate space in blocks or in advance, so a file's size on disk is derived from its length.":
    ["smb2.durable-open.alloc-size"],
  "Samba's modules for CephFS refuse to open an existing file by the alias NAME::$DATA. NAME works.": [
    "smb2.getinfo.normalized",
  ],
  "Samba's own tests list this case as unreliable, because it expects three changes in one notification.": [
    "smb2.notify.valid-req",
  ],
};

/** The reason for which our gateway does not pass a case; undefined if it must pass it. */
export function differenceOf(name: string): string | undefined {
  return Object.keys(differences).find((reason) => differences[reason]?.includes(name));
}
