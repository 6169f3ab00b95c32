import type { Finding } from "./contract.ts";

/** What a new cluster still lacks, and Ceph does not complain of at first. `osds`: undefined while Ceph is silent. */
export function setupFindings(pending: readonly unknown[], osds: number | undefined): Finding[] {
  const noDisks: Finding = {
    code: "NO_DISKS",
    severity: "warning",
    text: "the cluster has no disks yet, so it can store nothing",
    remedy: "microceph disk list, then microceph disk add PATH",
  };
  const waiting: Finding = {
    code: "NODES_PENDING",
    severity: "info",
    text: `nodes waiting to be admitted: ${pending.length}`,
    remedy: "microceph mesh status, then microceph mesh approve NAME",
  };
  return [...(osds === 0 ? [noDisks] : []), ...(pending.length > 0 ? [waiting] : [])];
}
