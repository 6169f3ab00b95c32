import { existsSync } from "node:fs";
import { join } from "node:path";
import { checkout } from "#scripts/lab/layout.ts";
import { findDaemon } from "#scripts/lab/node-daemon.ts";
import { processesOf } from "#scripts/lab/processes.ts";
import type { CephRelease } from "#scripts/lab/trees.ts";
import { oldestFormat } from "#version/formats.ts";
import { LabCluster, minutes } from "./cluster.ts";
import type { Lab } from "./lab.ts";

/** The released commits, oldest first. scripts/lab/released.sh builds the same list. */
export const releasedCommits = ["b3edead", "d72783f", "9f8c854", "6fb8956", "ab3db65", "8dd7795"] as const;
export type ReleasedCommit = (typeof releasedCommits)[number];

/** The only release that works beside the current version, and that is built for test/lab. Tests of the other releases belong in test/long. */
export const latestRelease: ReleasedCommit = "8dd7795";

/** The release of Ceph on which the tests run each release. */
export const cephOf: Readonly<Record<ReleasedCommit, CephRelease>> = {
  b3edead: "16",
  d72783f: "18",
  "9f8c854": "20",
  "6fb8956": "20",
  ab3db65: "20",
  "8dd7795": "20",
};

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

/** The daemons that `start` starts create their cluster in this format, and hold it. */
export async function inReleasedFormat<T>(start: () => Promise<T>, format = oldestFormat): Promise<T> {
  process.env.MICROCEPH_LAB_FORMAT = String(format);
  try {
    return await start();
  } finally {
    delete process.env.MICROCEPH_LAB_FORMAT;
  }
}

/** Stops microcephd as `systemctl stop` does. Ceph's daemons keep running. */
export async function stopDaemon(lab: Lab, node: string): Promise<void> {
  const daemon = (): number | undefined => findDaemon(processesOf(lab.hosts.node(node).holder))?.pid;
  const pid = daemon();
  if (pid !== undefined) process.kill(pid, "SIGTERM");
  await lab.waitFor(`microcephd to stop on ${node}`, async () => daemon() === undefined, minutes(2));
}

/** Updates a cluster of a release before the latest one: stops all daemons, and then starts the current version. */
export async function updateAllAtOnce(lab: Lab, nodes: readonly string[]): Promise<void> {
  await Promise.all(nodes.map((node) => stopDaemon(lab, node)));
  useVersion("current");
  for (const node of nodes) await lab.start(node);
  await new LabCluster(lab).formed(nodes);
}
