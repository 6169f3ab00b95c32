import { type Condition, defineCondition, type MemberRef } from "#health/condition.ts";
import { mention, run, say } from "#health/text.ts";
import { namedMembers } from "#node/member/cluster-report.ts";
import { isMaintained } from "#node/member/maintained.ts";
import type { KnowsMembers, KnowsServices } from "#node/member/member-roles.ts";
import type { NodeContext } from "#node/node-context.ts";
import { hostsOf, placedOn, specOf, virtualIpCandidates, virtualIpOf } from "#node/services/placed-report.ts";

/** An enabled service, such as a gateway. */
export interface ServiceFacts {
  readonly kind: string;
  /** What one instance is called in a sentence. */
  readonly title: string;
  /** The sentence for the state in which no instance serves. */
  readonly outage: string;
  /** The members that have an instance. */
  readonly nodes: readonly MemberRef[];
  /** The IDs of the members whose instance the cluster moves elsewhere after the grace period. */
  readonly movable: readonly string[];
  /** Since when an online member has been starting an instance, in milliseconds since the epoch. Absent if none is. */
  readonly placingSince?: number;
  /** The other online members that can hold the virtual IP. Absent if the service does not follow that address. */
  readonly standbys?: readonly string[];
  /** Why no other member can take the virtual IP. Absent if one can, or if the service does not follow that address. */
  readonly obstacles?: readonly string[];
  /** The online members to which a maintenance can move a gateway that the virtual IP forwards to. */
  readonly spares?: readonly string[];
  /** True while a service that follows the virtual IP has no instance whose start is complete, as during a failover. */
  readonly isStarting?: boolean;
}

/** The services that are enabled, as the journal and the document have them. */
export function placedServices(cluster: KnowsMembers & KnowsServices): ServiceFacts[] {
  const { services } = cluster.deps.cephNode.kinds;
  const holders = virtualIpCandidates(cluster);
  const { labels } = cluster.document.view();
  return services.flatMap((kind) => {
    const spec = specOf(cluster, kind);
    if (spec === null || spec.count + spec.targets.length === 0) return [];
    const placed = placedOn(cluster, kind);
    const hosts = placed.flatMap(([member, daemon]) => (daemon === undefined ? [] : [member]));
    // A gateway at the virtual IP moves when the address does, and not after the grace period.
    const isAtVirtualIp = kind.followsVirtualIp?.(spec) === true && virtualIpOf(cluster) !== null;
    const canMove = !isAtVirtualIp && placed.some(([{ alive }, daemon]) => alive && daemon === undefined);
    const opened = placed.flatMap(([{ alive }, daemon]) => (alive && daemon?.open ? daemon.number : []));
    const placing = cluster.journal.entries().find(({ openedNumber }) => opened.includes(openedNumber));
    const standbys = holders
      .filter(({ id }) => !hosts.some((host) => host.id === id))
      .map(({ name }) => name);
    return {
      kind: kind.type,
      title: kind.title,
      outage: kind.outage,
      nodes: hosts.map(({ id, name }) => ({ id, name })),
      movable: hosts.filter(({ id }) => canMove && !spec.targets.includes(id)).map(({ id }) => id),
      ...(spec.targets.length === 0 &&
        virtualIpOf(cluster)?.services.includes(kind.type) && {
          spares: placed.flatMap(([{ id, name, alive }, daemon]) =>
            alive && daemon === undefined && (spec.zone === undefined || labels[id]?.zone === spec.zone)
              ? name
              : [],
          ),
        }),
      ...(placing && { placingSince: Date.parse(placing.openedAt) }),
      ...(kind.followsVirtualIp?.(spec) && {
        standbys,
        ...(standbys.length === 0 && hosts[0] && { obstacles: failoverObstacles(cluster, hosts[0]) }),
        isStarting: placed.every(([, daemon]) => daemon === undefined || daemon.open),
      }),
    };
  });
}

/** `obstacles` say why other members cannot take over; null if the service does not follow the virtual IP. */
const notRedundant = defineCondition<{
  member: MemberRef;
  kind: string;
  title: string;
  obstacles: readonly string[] | null;
  hasVirtualIp: boolean;
}>({
  code: "SERVICE_NOT_REDUNDANT",
  severity: "info",
  subject: ({ member, kind }) => ({ member, service: kind }),
  problem: ({ member: { name }, title }) =>
    say`only ${name} runs the ${title}, so the service is offline whenever ${name} is offline`,
  advice: ({ kind, obstacles, hasVirtualIp }) => {
    if (obstacles === null && kind === "rgw") return say`to add a standby, ${run("addGateway")}`;
    if (obstacles === null)
      return say`${mention("serviceHelp", { name: kind })} shows how to choose its {hosts|nodes}`;
    if (obstacles.length > 0) return say`${obstacles.join("; ")}`;
    const help = mention("serviceHelp", { name: "ingress" });
    return hasVirtualIp
      ? say`another {host|node} can take over if you let a second {member|node} hold the virtual IP: see ${help}`
      : say`another {host|node} can take over if you set up a virtual IP on two {members|nodes}: see ${help}`;
  },
});

/** Names the services that go offline with one host, in a cluster that has other hosts for them. */
export function singleHostConditions({ cluster }: Pick<NodeContext, "cluster">): Condition[] {
  if (cluster === null || cluster.journal.members().size < 2) return [];
  return placedServices(cluster).flatMap(
    ({ kind, title, nodes: [node, second], standbys, obstacles = null }) => {
      if (node === undefined || second !== undefined || standbys?.length) return [];
      return notRedundant.raise({
        member: node,
        kind,
        title,
        obstacles,
        hasVirtualIp: virtualIpOf(cluster) !== null,
      });
    },
  );
}

/** Why no member can take over from `host`. Call it only if no other member is a candidate for the virtual IP. */
function failoverObstacles(cluster: KnowsMembers & KnowsServices, host: MemberRef): string[] {
  const { nodes } = cluster.document.view();
  const standbys = cluster.deps.cephNode.kinds.services
    .filter((kind) => kind.virtualIp !== undefined && virtualIpOf(cluster) !== null)
    .flatMap((kind) => hostsOf(cluster, kind))
    .filter((id) => id !== host.id);
  const obstacles = namedMembers(cluster).flatMap(({ id, name, alive }) => {
    const unready = alive ? "it is not ready to hold the virtual IP" : "it is offline";
    const obstacle = nodes[id]?.gatewayObstacle ?? (standbys.includes(id) ? unready : undefined);
    return obstacle === undefined ? [] : `${name} cannot take over, because ${obstacle}`;
  });
  return obstacles.sort();
}

/** The services of `node` that no other member runs while the members in `off` are off. */
function servedOnlyBy(
  services: readonly ServiceFacts[],
  off: readonly string[],
  node: string,
): ServiceFacts[] {
  return services.filter(
    ({ nodes }) => nodes.some(({ name }) => name === node) && nodes.every(({ name }) => off.includes(name)),
  );
}

function hasTaker({ standbys = [], spares = [] }: ServiceFacts, off: readonly string[]): boolean {
  return [...standbys, ...spares].some((host) => !off.includes(host));
}

/** What goes offline while these members are off, because no other member runs it or can take it over. */
export function serviceOutages(
  services: readonly ServiceFacts[],
  off: readonly string[],
  node: string,
): string[] {
  return servedOnlyBy(services, off, node)
    .filter((service) => !hasTaker(service, off))
    .map(({ title, outage, obstacles = [] }) => {
      const why = obstacles.length === 0 ? "" : ` (${obstacles.join("; ")})`;
      return `no other member runs the ${title}${why}. While ${node} is down: ${outage}`;
    });
}

/** The services that the failure of one more host would stop, by the same rule as `serviceOutages`. */
export function singleHostServices(
  cluster: KnowsMembers & KnowsServices,
): { service: string; host: string }[] {
  const offline = namedMembers(cluster).flatMap(({ name, alive, handle }) =>
    alive && !isMaintained(cluster, handle) ? [] : name,
  );
  return placedServices(cluster).flatMap((service) => {
    const [host, second] = service.nodes.filter(({ name }) => !offline.includes(name));
    const isExposed = host !== undefined && second === undefined && !hasTaker(service, offline);
    return isExposed ? { service: service.title, host: host.name } : [];
  });
}

/** Like `serviceOutages`, but also names the services that are interrupted because they move. */
export function outageWarnings(
  services: readonly ServiceFacts[],
  off: readonly string[],
  node: string,
): string[] {
  const moving = servedOnlyBy(services, off, node).filter(
    (service) => service.standbys && hasTaker(service, off),
  );
  return [
    ...moving.map(
      ({ title }) =>
        `the ${title} and the virtual IP move to another member, which interrupts its clients briefly`,
    ),
    ...serviceOutages(services, off, node),
  ];
}
