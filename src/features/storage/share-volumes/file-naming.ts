import type { ShareSettings } from "./share-schema.ts";

/**
 * How clients see the names of files:
 * - `exact`: a name is its bytes.
 * - `ignore-case`: SMB clients read the files, so names ignore case, and `._NAME` is the resource fork of `NAME`.
 * - `mapped`: SMB clients also write the files, and replace the characters that SMB does not allow.
 */
export type FileNaming = "exact" | "ignore-case" | "mapped";

export function fileNamingOf({ smb, writer }: Pick<ShareSettings, "smb" | "writer">): FileNaming {
  if (writer === "smb") return "mapped";
  return smb ? "ignore-case" : "exact";
}
