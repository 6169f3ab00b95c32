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
    "long-runs",
    "repaired",
    "restore-files",
    "target-faults",
    "with-restic",
  ]),
  ...inDirectory("unit/state", [
    "etcd/elections",
    "etcd/one-etcd",
    "etcd/three-etcds",
    "journal/on-real-etcd",
  ]),
  ...inDirectory("unit/scripts", ["test-report", "verify/runner", "verify/suite"]),
  ...inDirectory("sim", [
    "ceph/crash",
    "ceph/membership-crash",
    "command/command",
    "door/door",
    "guards",
    "life/life",
    "recovery/recovery-crash",
  ]),
];

/** Returns vitest's arguments for one part of a project. Each file belongs to exactly one part. */
export function partArguments(project: string, part: "quick" | "rest"): readonly string[] {
  const [listed, listedPart] = project === "lab" ? [[journey], "quick"] : [slowFiles, "rest"];
  return part === listedPart ? listed : listed.map((file) => `--exclude=${file}`);
}
