import { MicrocephError } from "#errors/microceph-error.ts";
import { runProgram } from "./run-program.ts";

/** The plugs that permit the snap's mounts. A refresh does not connect a plug that the previous revision lacked. */
const mountPlugs = ["fuse-support", "mount-control", "network-control"] as const;

/** Whether this process runs in our snap, and is therefore subject to its confinement (docs/design/packaging.md). */
export function isSnap(): boolean {
  return process.env.SNAP_NAME === "microceph";
}

/** Throws MISSING_PROGRAM if this process runs in a snap that may not mount file systems, or lacks one of `otherPlugs`. */
export async function requireSnapMounts(
  otherPlugs: readonly string[] = [],
  run: typeof runProgram = runProgram,
  architecture: string = process.arch,
): Promise<void> {
  if (!isSnap()) return;
  if (architecture !== "x64") {
    throw new MicrocephError(
      "MISSING_PROGRAM",
      `on ${architecture}, the snap cannot mount CephFS, which snapshots and backups need, because Debian builds ceph-fuse only for amd64. Use the Debian package instead`,
    );
  }
  const commands: string[] = [];
  for (const plug of [...mountPlugs, ...otherPlugs]) {
    const { exitCode } = await run("snapctl", ["is-connected", plug], {
      deadlineMs: 30_000,
      okCodes: [0, 1],
    });
    if (exitCode !== 0) commands.push(`snap connect microceph:${plug}`);
  }
  if (commands.length === 0) return;
  throw new MicrocephError(
    "MISSING_PROGRAM",
    `the snap may not mount file systems, which snapshots and backups need. On every member, run: ${commands.join("; ")}; snap restart microceph`,
  );
}
