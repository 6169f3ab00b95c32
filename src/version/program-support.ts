/** The programs whose versions matter to whoever keeps data with them. */
export type SupportedProgram = "ceph" | "etcd";

/** The last day of upstream support, by release (docs.ceph.com, "Ceph Releases"). Future dates are estimates. */
const cephEnds: Readonly<Record<number, string>> = {
  16: "2024-03-04",
  17: "2025-01-13",
  18: "2026-03-20",
  19: "2026-12-02",
  20: "2027-06-01",
  21: "2028-06-01",
};
/** etcd 3.4 had its last fixes when 3.6 came (etcd.io, "Versioning"). */
const etcdEnds: Readonly<Record<string, string>> = { "3.4": "2025-05-15" };

/** Faults that lose or change data, each with the first version without it. */
const etcdFaults = [
  // etcd-io/etcd#13766
  { from: [3, 5, 0], to: [3, 5, 3], what: "might lose writes when it is killed" },
  // The etcd-dev announcement of 3.4.22 and 3.5.6.
  { from: [3, 4, 21], to: [3, 4, 22], what: "might diverge from the other voters after a restart" },
  { from: [3, 5, 5], to: [3, 5, 6], what: "might diverge from the other voters after a restart" },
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
    if (fault !== undefined) return `etcd ${version} ${fault.what}. Install ${fault.to.join(".")} or later.`;
  }
  // Ceph issue 73997.
  if (program === "ceph" && major === 20 && minor === 2 && patch === 0) {
    return `Ceph ${version} might lose CephFS data when clients use read affinity (read_from_replica). Turn read affinity off, or install 20.2.1 or later.`;
  }
  const ended = program === "ceph" ? cephEnds[major] : etcdEnds[`${major}.${minor}`];
  if (ended === undefined || today <= ended) return undefined;
  const name = program === "ceph" ? "Ceph" : "etcd";
  return `${name} ${version} has not received fixes since ${ended}. Install a newer release.`;
}

/** The last day of upstream support for a Ceph version, such as 2027-06-01; undefined if it is not known. */
export function cephSupportEnd(version: string): string | undefined {
  return cephEnds[Number.parseInt(version, 10)];
}

/** The newest Ceph release that the test suite runs on. */
const newestTestedCeph = 20;

/** A note for a Ceph release that is newer than all tested ones; otherwise undefined. */
export function untestedNote(version: string): string | undefined {
  const major = Number.parseInt(version, 10);
  return major > newestTestedCeph
    ? `MicroCeph Mesh has not been tested with Ceph ${major}. The newest tested release is Ceph ${newestTestedCeph}.`
    : undefined;
}

/** These versions reject a SigV4 request whose Content-Type is not signed. The value is the version with the fix. */
const unsignedContentTypeFixes: Readonly<Record<string, string>> = { "19.2.6": "19.2.7", "20.2.4": "20.2.5" };

/** A known fault of the S3 gateway in this Ceph version; otherwise undefined. */
export function gatewayFault(version: string): string | undefined {
  const fixed = unsignedContentTypeFixes[version];
  if (fixed === undefined) return undefined;
  return `The S3 gateway of Ceph ${version} rejects an upload with HTTP status 403 if the upload's Content-Type header is not signed, also over HTTPS. For presigned URLs, sign that header (signableHeaders in the AWS SDK for JavaScript) or send none. With minio-js, use putObject without a Content-Type instead of fPutObject. Ceph ${fixed} fixes this.`;
}
