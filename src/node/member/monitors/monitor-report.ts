import { z } from "zod";
import { monState } from "#ceph/daemons/mon/mon.ts";
import type { MonitorReport } from "#ceph/plan/quorum-survivor.ts";
import type { PeerId } from "#ids/ids.ts";
import { daemonDepsOf } from "../../runtime-of.ts";
import type { MemberContext } from "../member-context.ts";
import type { KnowsMembers } from "../member-roles.ts";
import { methods } from "../network/member-rpc.ts";

const requestTimeoutMs = 5_000;

const reportSchema = z
  .object({ epoch: z.int(), monitors: z.array(z.string().max(256)).max(50), inQuorum: z.boolean() })
  .nullable();

/** What this node's monitor reports; null if no monitor answers here. */
export async function ownMonitorReport({
  deps,
  handle,
}: Pick<MemberContext, "deps" | "handle">): Promise<z.infer<typeof reportSchema>> {
  const status = await monState(daemonDepsOf({ deps }), handle);
  if (status === undefined) return null;
  const { epoch, monitors } = status.monMap;
  return { epoch, monitors: monitors.map(({ name }) => name), inQuorum: status.quorum.includes(handle) };
}

/** The report of any member's monitor. Throws if the member is unreachable. */
export async function monitorReportOf(
  member: KnowsMembers & Pick<MemberContext, "deps" | "mesh">,
  peer: PeerId,
  signal: AbortSignal,
): Promise<MonitorReport | null> {
  if (peer === member.self) return ownMonitorReport(member);
  const options = { deadlineMs: requestTimeoutMs, signal };
  return reportSchema.parse(await member.mesh.request(peer, methods.monitorReport, null, options));
}
