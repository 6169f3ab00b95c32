// Divides the tests between `npm test` and `npm test -- --rest`. A new unit test or simulation is part of `npm test`.

const inDirectory = (directory: string, names: readonly string[]): string[] =>
  names.map((name) => `test/${directory}/${name}.test.ts`);

/** The only file of test/lab in `npm test`. */
export const journey = "test/lab/journey.test.ts";

/** The unit tests and simulations that are too slow for `npm test`. */
export const slowFiles: readonly string[] = [
  ...inDirectory("unit/features/protection/backup", [
    "bucket-parts",
    "bucket-requests",
    "finding",
    "long-runs",
    "model",
    "passphrase-forms",
    "repaired",
    "restore-files",
    "rotation",
    "target-faults",
    "with-restic",
  ]),
  "test/unit/features/storage/snapshots/large-losses.test.ts",
  ...inDirectory("unit/state", [
    "document/document-store",
    "document/document-sync",
    "document/epochs",
    "document/merge-rules",
    "etcd/elections",
    "etcd/one-etcd",
    "etcd/quota",
    "etcd/three-etcds",
    "journal/journal-sync",
    "journal/on-real-etcd",
  ]),
  ...inDirectory("unit/features", [
    "admin/accounts/accounts",
    "lifecycle/recovery/disk-key-check",
    "lifecycle/recovery/hung-disks",
    "lifecycle/share-import/passes",
    "storage/pools/new-storage",
    "storage/snapshots/tasks",
  ]),
  ...inDirectory("unit", [
    "api/microceph-page",
    "ceph/disks/partition-role",
    "ceph/orchestrator/backend",
    "cli/bundle",
    "frozen-releases",
    "mesh/host/mesh-host",
    "mesh/host/overlay-mesh",
    "node/member/survivor",
    "package/snap-hooks",
    "process/give-memory-back",
  ]),
  ...inDirectory("unit/scripts", ["test-report", "verify/runner", "verify/suite"]),
  ...inDirectory("sim", [
    "ceph/crash",
    "ceph/membership-crash",
    "command/command",
    "door/door",
    "guards",
    "life/busy-examples",
    "life/life",
    "recovery/recovery-crash",
  ]),
];

/** Returns vitest's arguments for one part of a project. Each file belongs to exactly one part. */
export function partArguments(project: string, part: "quick" | "rest"): readonly string[] {
  const [listed, listedPart] = project === "lab" ? [[journey], "quick"] : [slowFiles, "rest"];
  return part === listedPart ? listed : listed.map((file) => `--exclude=${file}`);
}
