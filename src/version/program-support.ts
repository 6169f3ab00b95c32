/** The programs whose versions matter to whoever keeps data with them. */
export type SupportedProgram = "ceph" | "etcd";

/** Last day with fixes, by release (docs.ceph.com, "Ceph Releases"). */
const cephEnds: Readonly<Record<number, string>> = {
  16: "2024-03-04",
  17: "2025-01-13",
  18: "2026-03-20",
  19: "2026-10-31",
  20: "2027-06-01",
  21: "2028-10-28",
};
/** etcd 3.4 had its last fixes when 3.6 came (etcd.io, "Versioning"). */
const etcdEnds: Readonly<Record<string, string>> = { "3.4": "2025-05-15" };

/** Faults that lose or change data, each with the first version without it. */
const etcdFaults = [
  // etcd-io/etcd#13766
  { from: [3, 5, 0], to: [3, 5, 3], what: "may lose writes when it is killed" },
  // The etcd-dev announcement of 3.4.22 and 3.5.6.
  { from: [3, 4, 21], to: [3, 4, 22], what: "may hold other data than the other voters after a restart" },
  { from: [3, 5, 5], to: [3, 5, 6], what: "may hold other data than the other voters after a restart" },
] as const;

/**
 * What speaks against running this version: a known fault, or that it is past its support; undefined when nothing
 * does, or the version is not known. `today` is a date as in 2026-12-31.
 */
export function supportProblem(
  program: SupportedProgram,
  version: string,
  today: string,
): string | undefined {
  const [major = 0, minor = 0, patch = 0] = version.split(".").map(Number);
  if (program === "etcd") {
    const fault = etcdFaults.find(
      ({ from, to }) => major === from[0] && minor === from[1] && patch >= from[2] && patch < to[2],
    );
    if (fault !== undefined) return `etcd ${version} ${fault.what}: install ${fault.to.join(".")} or later`;
  }
  const ended = program === "ceph" ? cephEnds[major] : etcdEnds[`${major}.${minor}`];
  if (ended === undefined || today <= ended) return undefined;
  const name = program === "ceph" ? "Ceph" : "etcd";
  return `${name} ${version} has had no fixes since ${ended}: install a newer release`;
}
