import type { Condition } from "../../../api/contract/health.ts";
import { namedMembers } from "../../../node/member/cluster-report.ts";
import type { KnowsMembers, KnowsServices } from "../../../node/member/member-roles.ts";
import type { NodeContext } from "../../../node/node-context.ts";
import { placedOn, specOf, virtualIpCandidates } from "../../../node/services/placed-report.ts";
import { info } from "../status/condition.ts";
import type { ServiceFacts } from "./facts.ts";

/** The services that are enabled, as the journal and the document have them. */
export function placedServices(cluster: KnowsMembers & KnowsServices): ServiceFacts[] {
  const { services } = cluster.deps.cephNode.kinds;
  const holders = virtualIpCandidates(cluster);
  return services.flatMap((kind) => {
    const spec = specOf(cluster, kind);
    if (spec === null || spec.count + spec.targets.length === 0) return [];
    const placed = placedOn(cluster, kind);
    const hosts = placed.flatMap(([member, daemon]) => (daemon === undefined ? [] : [member]));
    const canMove = placed.some(([{ alive }, daemon]) => alive && daemon === undefined);
    return {
      kind: kind.type,
      title: kind.title,
      outage: kind.outage,
      nodes: hosts.map(({ name }) => name),
      movable: hosts.filter(({ id }) => canMove && !spec.targets.includes(id)).map(({ name }) => name),
      ...(kind.followsVirtualIp?.(spec) && {
        standbys: holders.filter(({ id }) => !hosts.some((host) => host.id === id)).map(({ name }) => name),
        isStarting: placed.every(([, daemon]) => daemon === undefined || daemon.open),
      }),
    };
  });
}

/** Names the services that go offline with one host, in a cluster that has other hosts for them. */
export function singleHostConditions({ cluster }: Pick<NodeContext, "cluster">): Condition[] {
  if (cluster === null || cluster.journal.members().size < 2) return [];
  return placedServices(cluster).flatMap(({ kind, title, nodes: [node, second], standbys }) => {
    if (node === undefined || second !== undefined || standbys?.length) return [];
    const remedy = standbys
      ? failoverRemedy(cluster)
      : `\`microceph enable ${kind} --help\` shows how to choose its hosts`;
    const text = `only ${node} runs the ${title}, so the service is offline whenever ${node} is offline; ${remedy}`;
    return [{ ...info("SERVICE_NOT_REDUNDANT", text), subject: { node, service: kind } }];
  });
}

function failoverRemedy(cluster: KnowsMembers): string {
  const { nodes } = cluster.document.view();
  const obstacles = namedMembers(cluster).flatMap(({ id, name }) => {
    const obstacle = nodes[id]?.gatewayObstacle;
    return obstacle === undefined ? [] : `${name} cannot take over, because ${obstacle}`;
  });
  return (
    obstacles.sort().join("; ") ||
    "another host can take over if you set up a virtual IP on two members: see `microceph enable ingress --help`"
  );
}

/** What goes offline while these members are off, because no other member runs it. */
export function outageWarnings(
  services: readonly ServiceFacts[],
  off: readonly string[],
  node: string,
): string[] {
  return services
    .filter(({ nodes }) => nodes.includes(node) && nodes.every((host) => off.includes(host)))
    .map(({ title, outage, standbys = [] }) =>
      standbys.some((host) => !off.includes(host))
        ? `the ${title} and the virtual IP move to another member, which interrupts its clients briefly`
        : `no other member runs the ${title}. While ${node} is down: ${outage}`,
    );
}
