import { MicrocephError } from "#errors/microceph-error.ts";
import { isInstalled } from "#process/is-installed.ts";
import { runProgram } from "#process/run-program.ts";
import { requireSnapMounts } from "#process/snap.ts";
import type { Location } from "../targets/location.ts";

/** Earlier versions of restic have no exit codes for a missing repository, a lock and a wrong passphrase. */
const oldestRestic = "0.17.1";

/** Throws MISSING_PROGRAM. */
export async function requirePrograms(
  { kind }: Pick<Location, "kind">,
  node: { readonly name: string },
): Promise<void> {
  await requireSnapMounts(kind === "directory" ? ["removable-media"] : []);
  const packages = {
    restic: "restic",
    ...(kind === "sftp" && { ssh: "openssh-client" }),
  };
  const missing = Object.entries(packages).flatMap(([program, name]) => (isInstalled(program) ? [] : name));
  if (missing.length > 0) {
    throw new MicrocephError(
      "MISSING_PROGRAM",
      `backups need packages that are not installed on ${node.name}: ${missing.join(", ")}`,
      {
        hint: `On every member, run: apt-get install ${missing.join(" ")}`,
      },
    );
  }
  const { stdout } = await runProgram("setpriv", ["--pdeathsig", "KILL", "restic", "version"], {
    deadlineMs: 30_000,
  });
  const version = /^restic (\S+)/.exec(stdout)?.[1] ?? "0";
  if (version.localeCompare(oldestRestic, "en", { numeric: true }) < 0) {
    throw new MicrocephError(
      "MISSING_PROGRAM",
      `backups need restic ${oldestRestic} or later, but ${node.name} has restic ${version}`,
      {
        hint: "Install a later version of restic, or the self-contained Debian package, which includes restic.",
      },
    );
  }
}
