/** The first release of each affected series with the fix for Samba's bug 16144. The series 4.22 has none. */
const firstFixed: Readonly<Record<string, number>> = {
  "4.22": Number.POSITIVE_INFINITY,
  "4.23": 12,
  "4.24": 7,
};

/**
 * Whether this version of Samba, such as `4.22.11`, can leave a file empty when a client overwrites it. No setting
 * prevents that (docs/design/shares.md#a-samba-that-empties-files).
 */
export function emptiesFiles(version: string): boolean {
  const [major, minor, patch] = version.split(".");
  return Number(patch) < (firstFixed[`${major}.${minor}`] ?? 0);
}

export const sambaUpdateAdvice =
  "install the packages samba and samba-vfs-ceph, both from Debian's trixie-backports";
