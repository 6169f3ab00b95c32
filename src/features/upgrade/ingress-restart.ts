import { z } from "zod";
import type { RollingStep } from "../../ceph/plan/rolling.ts";
import { defineJob, type MemberWork } from "../../node/define-job.ts";
import { namedMembers } from "../../node/member/cluster-report.ts";
import { finishOn } from "../../node/member-job.ts";
import { restartIngress } from "../ingress/daemons.ts";
import type { MemberInstallation } from "./member-programs.ts";

const restartTimeoutMs = 120_000;

type IngressStep = Omit<RollingStep, "type"> & { readonly type: "ingress" };

/** The ingresses whose haproxy or keepalived is from an earlier package. Ceph's maps do not list them. */
export function outdatedIngresses(members: readonly MemberInstallation[]): IngressStep[] {
  return members
    .filter(({ programs }) => programs?.outdated_units.some((unit) => unit.startsWith("ingress")))
    .map(({ handle }) => ({
      type: "ingress",
      id: handle,
      host: handle,
      running: "earlier",
      installed: "current",
    }));
}

/** Restart the outdated ingresses one at a time, and return their names. */
export async function restartIngresses(
  members: readonly MemberInstallation[],
  { cluster, signal, report }: MemberWork,
): Promise<string[]> {
  const restarted: string[] = [];
  for (const { host } of outdatedIngresses(members)) {
    const member = namedMembers(cluster).find(({ handle }) => handle === host);
    if (member === undefined) continue;
    report(90, `restarting the ingress on ${member.name}`);
    await finishOn(cluster, member.id, "/1.0/ingress/restart", { deadlineMs: restartTimeoutMs, signal });
    restarted.push(`ingress.${host}`);
  }
  return restarted;
}

export const restartIngressJob = defineJob({
  kind: "ingress.restart",
  request: z.object({}),
  needs: "member",
  run: async (_, { cluster, signal }) => {
    const { deps, handle } = cluster.deps.cephNode;
    await restartIngress(deps, handle, { deadlineMs: restartTimeoutMs, signal });
    return {};
  },
});
