import { existsSync } from "node:fs";
import { join } from "node:path";
import { checkout } from "#scripts/lab/layout.ts";

/** The released commits, oldest first. scripts/lab/released.sh builds the same list. */
export const releasedCommits = ["b3edead", "d72783f", "9f8c854", "6fb8956", "ab3db65", "8dd7795"] as const;
export type ReleasedCommit = (typeof releasedCommits)[number];

/** The only release that is built for test/lab. Tests of the other releases belong in test/long. */
export const latestRelease: ReleasedCommit = "8dd7795";

/** Returns the path of a released binary. Throws if it is not built, so that an upgrade test cannot be left out. */
export function releasedBinary(commit: ReleasedCommit, name: "microceph" | "microcephd"): string {
  const directory = join(checkout, "dist/released", commit);
  if (!existsSync(join(directory, "dist/.built"))) {
    throw new Error(
      `The release ${commit} is not built. Run: sh scripts/lab/released.sh (in a shallow clone, first: git fetch --unshallow)`,
    );
  }
  return join(directory, "bin", name);
}

/** Selects the version of the daemons that the lab starts from now on, and of the CLI that tests run. */
export function useVersion(version: ReleasedCommit | "current"): void {
  if (version === "current") delete process.env.MICROCEPH_LAB_DAEMON;
  else process.env.MICROCEPH_LAB_DAEMON = releasedBinary(version, "microcephd");
}

/** The commands that the release 6fb8956 renamed, as the CLI of the given release spells them. */
export function commandsOf(commit: ReleasedCommit): { addS3User: string; setBackupTarget: string } {
  return releasedCommits.indexOf(commit) < releasedCommits.indexOf("6fb8956")
    ? { addS3User: "s3 user create", setBackupTarget: "backup plan" }
    : { addS3User: "s3 user add", setBackupTarget: "backup target set" };
}

/** The newest format that each release supports. */
export const releasedFormats: Readonly<Record<ReleasedCommit, number>> = {
  b3edead: 3,
  d72783f: 3,
  "9f8c854": 3,
  "6fb8956": 4,
  ab3db65: 5,
  "8dd7795": 6,
};

/** The daemons that `start` starts create their cluster in a format that `oldest` and all later releases can join. */
export async function inReleasedFormat<T>(
  start: () => Promise<T>,
  oldest: ReleasedCommit = "b3edead",
): Promise<T> {
  process.env.MICROCEPH_LAB_FORMAT = String(releasedFormats[oldest]);
  try {
    return await start();
  } finally {
    delete process.env.MICROCEPH_LAB_FORMAT;
  }
}
