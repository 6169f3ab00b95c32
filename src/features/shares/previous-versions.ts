import { dirname, join } from "node:path";
import { pythonModuleCommand } from "../../ceph/command/python-module.ts";
import type { CephPaths } from "../../ceph/config/ceph-paths.ts";
import { MicrocephError } from "../../errors/microceph-error.ts";
import { runProgram } from "../../process/run-program.ts";
import type { Share } from "./stored-shares.ts";

// Samba's module `shadow_copy2` serves Previous Versions. It reads the time of a snapshot from the snapshot's name, so
// each share has a directory in which a symbolic link with such a name points to each snapshot.

const timeoutMs = 30_000;

/** The directory of links. It lies beside the directory that clients see, and is deleted with the share's files. */
export function versionsDirectory({ path }: Pick<Share, "path">): string {
  return join(dirname(path), "versions");
}

/** Makes Previous Versions show exactly the present snapshots of these shares. Throws PROGRAM_FAILED, DEADLINE_EXCEEDED. */
export async function updatePreviousVersions(
  { cephConf: conf, adminKeyring: keyring }: Pick<CephPaths, "cephConf" | "adminKeyring">,
  shares: readonly Pick<Share, "fs" | "path" | "smb">[],
  signal: AbortSignal,
): Promise<void> {
  const python = pythonModuleCommand(import.meta.dirname, "previous_versions");
  const update = async (fs: string, directories: readonly string[]): Promise<void> => {
    const env = { ...python.env, MICROCEPH_VERSIONS: JSON.stringify({ conf, keyring, fs, directories }) };
    const args = ["--pdeathsig", "KILL", ...python.argv];
    const { stdout, stderr } = await runProgram("setpriv", args, { deadlineMs: timeoutMs, env, signal });
    if (!stdout.includes("links updated"))
      throw new MicrocephError(
        "PROGRAM_FAILED",
        `could not list the snapshots of the shares in ${fs}: ${stderr}`,
      );
  };
  const byFileSystem = [
    ...Map.groupBy(
      shares.filter(({ smb }) => smb),
      ({ fs }) => fs,
    ),
  ];
  await Promise.all(byFileSystem.map(([fs, some]) => update(fs, some.map(versionsDirectory))));
}
