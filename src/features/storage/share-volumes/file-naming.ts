import type { ShareSettings } from "./share-schema.ts";

/**
 * How clients see the names of files:
 * - `exact`: a name is its bytes.
 * - `ignore-case`: SMB clients read the files, so names ignore case, and `._NAME` is the resource fork of `NAME`.
 * - `mapped`: Only SMB clients write the files, and replace the characters that SMB does not allow.
 */
export type FileNaming = "exact" | "ignore-case" | "mapped";

export function fileNamingOf({
  smb,
  writer,
  isMixed,
}: Pick<ShareSettings, "smb" | "writer" | "isMixed">): FileNaming {
  if (writer === "smb" && !isMixed) return "mapped";
  return smb ? "ignore-case" : "exact";
}
