/** What Ceph takes as the name of a subvolume group; it keeps those that begin with `_` for itself. */
export const folderName = {
  pattern: /^[A-Za-z0-9][\w.-]{0,62}$/,
  rule: "the name must have at most 63 letters (A to Z), digits, '.', '_' and '-', and begin with a letter or digit",
} as const;
