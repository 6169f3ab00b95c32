import { existsSync } from "node:fs";
import { join } from "node:path";
import { buildVersion } from "../package/version.ts";

/** The build of a checkout's programs. Empty if Git cannot name it, because the programs must be built without Git too. */
export function checkoutBuild(root: string): string {
  // Without this check, Git would describe a repository that merely contains the directory.
  if (!existsSync(join(root, ".git"))) return "";
  try {
    return buildVersion(root).version;
  } catch {
    return "";
  }
}
