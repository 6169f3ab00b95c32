import type { Shape } from "#api/contract/shape.ts";
import type { VirtualIp } from "#control/services/daemon-kind.ts";
import { MicrocephError } from "#errors/microceph-error.ts";
import type { CallsMembers, KnowsMembers, KnowsServices } from "#node/member/member-roles.ts";
import { hostsOf } from "#node/services/placed-report.ts";
import { assertPackages } from "#node/services/service-packages.ts";
import type { enableNfsRequest } from "./contract.ts";
import { nfsKind } from "./kind.ts";
import { isBehindVirtualIp, type NfsSpec } from "./spec.ts";

// The checks of a request for a gateway that follows the virtual IP.

type Request = Omit<Shape<typeof enableNfsRequest>, "cluster_id">;

/** Whether the gateway follows the virtual IP after a request. Throws USAGE. */
export function followsAfter(request: Request, before: NfsSpec | null, virtualIp: VirtualIp | null): boolean {
  const isPlaced = request.targets.length > 0 || request.count !== undefined;
  if (!(request.follow_vip ?? (before?.followsVip === true && !isPlaced))) return false;
  if (isPlaced || request.zone !== undefined || request.bind_address !== undefined) {
    throw new MicrocephError(
      "USAGE",
      "a gateway that follows the virtual IP (--follow-vip) cannot be combined with --target, --count, --zone or --bind-address",
    );
  }
  if (virtualIp === null || !isBehindVirtualIp(virtualIp)) return true;
  throw new MicrocephError("USAGE", "--follow-vip cannot be used while the ingress forwards NFS", {
    // No button: only the command has --follow-vip.
    hint: `First run \`microceph enable ingress --service rgw --service dashboard\`. Then repeat this command with --bind-port 2049.`,
  });
}

/** Throws MISSING_PROGRAM. A gateway that follows the virtual IP needs its packages on every member that can hold it. */
export async function assertNfsPackages(
  cluster: KnowsMembers & KnowsServices & CallsMembers,
  request: Request,
  signal: AbortSignal,
): Promise<void> {
  if (request.follow_vip !== true) return assertPackages(cluster, nfsKind, request, signal);
  const { services } = cluster.deps.cephNode.kinds;
  const targets = services.flatMap((kind) => (kind.virtualIp ? hostsOf(cluster, kind) : []));
  return assertPackages(cluster, nfsKind, { targets, count: Math.max(1, targets.length) }, signal);
}
