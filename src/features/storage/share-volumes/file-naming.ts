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

const forbidden = '"*:<>?\\|';
/** The characters that the gateway shows instead of the forbidden ones (samba-config.ts). */
const lookalikes = "\u301e\ufe61\ufe55\ufe64\ufe65\ufe56\ufe68\uffe8";
/** The characters that a Mac stores instead of the forbidden ones, and instead of a final space or period. */
const substitutes = "\uf020\uf021\uf022\uf023\uf024\uf025\uf026\uf027\uf028\uf029";

/** Equal for a stored path and for the paths under which SMB clients see that file, whichever protocol writes. */
export function appearanceOf(path: string): string {
  const plain = (one: string): string =>
    forbidden[lookalikes.indexOf(one)] ?? `${forbidden} .`[substitutes.indexOf(one)] ?? one;
  return [...path].map(plain).join("").normalize("NFC").toLowerCase();
}
