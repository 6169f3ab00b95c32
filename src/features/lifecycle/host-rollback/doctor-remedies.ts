import type { Finding } from "../../monitoring/doctor/contract.ts";

/** Ceph's checks that follow from a rollback. Their usual remedies blame hosts and disks, which are not at fault. */
const consequences =
  /^(NO_ANSWER|PG_AVAILABILITY|PG_DEGRADED|OSD_DOWN|OSD_HOST_DOWN|SLOW_OPS|MDS_SLOW_METADATA_IO)$/;

export function withRollbackRemedies(findings: readonly Finding[]): Finding[] {
  const isRolledBack = findings.some(({ code }) => code === "MONITOR_ROLLED_BACK");
  return findings.map((finding) =>
    isRolledBack && consequences.test(finding.code)
      ? { ...finding, remedy: "resolve MONITOR_ROLLED_BACK first" }
      : finding,
  );
}
