/** The cases of smbtorture that only a plain Samba on ext4 passes, by the reason for which our gateway differs. */
const differences: Readonly<Record<string, readonly RegExp[]>> = {
  "Access applies to a whole share, so files have no owners or access control lists of their own.": [
    /^smb2\.acls-with-sysacl\.(MXAC-NOT-GRANTED|NON-CANONICAL-ORDER|OVERWRITE_READ_ONLY_FILE)$/,
    /^smb2\.notify\.security$/,
    /^vfs\.fruit\.NFS ACE entries$/,
  ],
  "Anonymous users and SMB 2.0.2, the dialect of Windows Vista, are refused.": [
    /^smb2\.session\.(reauth[237]|anon-encryption2|anon-signing[12]|bind_negative_smb202)$/,
  ],
  "A client has one channel, because a second one would bypass the virtual IP.": [
    /^smb2\.multichannel\./,
    /^smb2\.session\.bind(1|2|_invalid_auth|_negative_smb(2to3|3to3|3encGtoC|3signCtoH|3signHtoC)[sd])$/,
    /^smb2\.replay\.(dhv2-pending2.*-sane|replay[34]|durable-reconnect-replay2)$/,
    /^smb2\.(ioctl\.network_interface_info|lease\.v2_complex1|lock\.replay_smb3_specification_multi)$/,
  ],
  "Clients may not cache directories, because NFS, imports and restores cannot break their leases.": [
    /^smb2\.dirlease\./,
  ],
  "CephFS stores holes without using space, but cannot say where they are or how many blocks a file has.": [
    /^smb2\.ioctl\.sparse_/,
    /^smb2\.durable-open\.alloc-size$/,
  ],
  "CephFS stores only times from 1970 to 2106.": [
    /^smb2\.timestamps\.time_t_(-[12]|1968|10000000000|15032385535)$/,
  ],
  "While two clients have a file open, a write does not move a modification time back from the future.": [
    /^smb2\.timestamps\.modern_write_time_update-1$/,
  ],
  "Programs on a CephFS mount do not see the locks of SMB clients, so they must not write to a share.": [
    /^smb2\.(kernel-oplocks\.kernel_oplocks8|samba3misc\.localposixlock1)$/,
  ],
  "The gateway never rewrites a file ._NAME that a client has stored.": [
    /^vfs\.fruit\.OS X AppleDouble file conversion( without embedded xattr)?$/,
  ],
  "Samba's modules for CephFS refuse to open an existing file by the alias NAME::$DATA. NAME works.": [
    /^smb2\.(getinfo\.normalized|streams\.dir)$/,
  ],
  "Samba's own tests list this case as unreliable, because it expects three changes in one notification.": [
    /^smb2\.notify\.valid-req$/,
  ],
  "This case misses a lease break in some runs, on a plain Samba too.": [
    /^smb2\.lease\.rename_dir_openfile$/,
  ],
};

/** These create thousands of files in one directory, which the gateway reads again for each of them. They do not finish. */
export const tooSlow = /^smb2\.(compound_find\.compound_find_close|maxfid)$/;

/** The reason for which our gateway does not pass a case; undefined if it must pass it. */
export function differenceOf(name: string): string | undefined {
  return Object.keys(differences).find((reason) => differences[reason]?.some((cases) => cases.test(name)));
}
