import type { ServiceKind } from "../../../control/services/service-kind.ts";
import type { MemberContext } from "../../../node/member/member-context.ts";
import type { NodeContext } from "../../../node/node-context.ts";
import { runtimeOf } from "../../../node/runtime-of.ts";
import { awaitedHosts } from "../../../node/services/awaited-hosts.ts";
import { placedReport, specOf, waitsForStorage } from "../../../node/services/placed-report.ts";
import { type RestartCause, untilRestarted, type WaitTools } from "../../../node/services/restart-wait.ts";
import { pollUntil } from "../../../process/wait-until.ts";
import { hostsStillRemoving, unansweredServices } from "../../cluster/services/answers.ts";
import { ingressKind } from "./kind.ts";

const moveTimeoutMs = 90_000;

/**
 * Waits for the effects of a change of the ingress. A host that loses the ingress restarts its S3 gateway, and the
 * gateways that follow the virtual IP move to its holder. Throws DEADLINE_EXCEEDED.
 */
export async function awaitVirtualIp(
  { service, after }: RestartCause,
  node: NodeContext,
  tools: WaitTools,
): Promise<void> {
  if (service !== ingressKind.type) return;
  const cluster = runtimeOf(node);
  const { signal } = tools;
  const kinds = [ingressKind, ...followersOf(cluster)];
  const isAwaited = awaitedHosts(cluster);
  await untilRestarted(service, tools, async () => {
    const hosts = await hostsStillRemoving(cluster, ingressKind, { after, isAwaited }, signal);
    return hosts.length === 0 ? null : `the ingress on ${hosts.join(", ")} to stop`;
  });
  let problems: string[] = [];
  const isServing = async (): Promise<true | undefined> => {
    const vip = specOf(cluster, ingressKind)?.vip;
    if (vip === undefined) return true;
    problems = isHeld(cluster, vip)
      ? await unansweredServices(cluster, signal, { kinds })
      : ["no member holds the virtual IP yet"];
    const [problem] = problems;
    if (problem !== undefined) tools.report(80, `waiting, because ${problem}`);
    return problem === undefined || undefined;
  };
  // A gateway may be down for another reason, which must not fail the change. The probes then raise an incident.
  if (await pollUntil(isServing, { deadlineMs: moveTimeoutMs, intervalMs: 500, signal })) return;
  tools.warn?.(
    `the change is stored, but ${problems.join("; ")}. To see the cause, run \`microceph status\` and \`microceph explain ingress\`.`,
  );
}

/** The services that follow the virtual IP, except those that are already known to be down. */
function followersOf(cluster: MemberContext): ServiceKind[] {
  return cluster.deps.cephNode.kinds.services.filter((kind) => {
    const spec = specOf(cluster, kind);
    if (spec === null || !kind.followsVirtualIp?.(spec) || waitsForStorage(cluster, kind)) return false;
    return placedReport(cluster, kind).nodes.every(({ state }) => state !== "waiting");
  });
}

function isHeld({ document }: MemberContext, vip: string): boolean {
  return Object.values(document.view().nodes).some((facts) =>
    facts?.virtualIps?.some(({ address }) => address === vip),
  );
}
