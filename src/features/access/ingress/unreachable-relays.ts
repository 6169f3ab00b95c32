// haproxy's health checks cannot carry the token that a relay requires, so each ingress probes the relays itself.

import { isDeepStrictEqual } from "node:util";
import { probeHttp } from "#control/services/probes.ts";
import { relayPort } from "#features/access/s3/relay-config.ts";
import {
  hasRelay,
  relayToken,
  unreachableRelays,
  unreachableRelaysFact,
} from "#features/access/s3/relay-facts.ts";
import { answersThroughRelay } from "#features/access/s3/relay-probe.ts";
import { type Condition, defineCondition, type MemberRef } from "#health/condition.ts";
import { say } from "#health/text.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { clusterState, placedOn } from "#node/services/placed-report.ts";
import { frontOf } from "./backends.ts";
import { ingressKind } from "./kind.ts";

/** Publishes the gateways that answer this node directly, but not through their relays. */
export function probeRelays(member: MemberContext): Reconciler {
  const { cephNode } = member.deps;
  const ingress = cephNode.daemons.of(ingressKind);
  /** One failure is not enough, because a relay may be starting, or may not have loaded this node's digest yet. */
  let suspects: readonly string[] = [];

  async function probe(known: readonly string[], signal: AbortSignal): Promise<string[]> {
    const cluster = clusterState(member);
    const vip = cluster.virtualIp?.address;
    if (vip === undefined) return [];
    const gateways = frontOf(cluster, member.handle).backends.filter(
      ({ handle, panel, rank }) =>
        panel === undefined && rank === undefined && hasRelay(cluster.factsOf(handle)),
    );
    const failed = gateways.map(async ({ handle, address: host, bind = host, port, tlsPort }) => {
      const direct = { host: bind, port: port ?? tlsPort ?? 0, tls: port === null };
      const request = { host, vip, token: relayToken(cephNode.deps.memory), tls: direct.tls };
      if (await answersThroughRelay(request, signal)) return [];
      return known.includes(handle) || (await probeHttp(direct, signal)) === null ? [handle] : [];
    });
    return (await Promise.all(failed)).flat().sort();
  }

  return {
    triggers: [],
    failureMessage: "could not check the relays of the S3 gateways",
    run: async (signal) => {
      const known = unreachableRelays(member.document.view().nodes[member.self]);
      const failed = ingress.isHere ? await probe(known, signal) : [];
      const confirmed = failed.filter((handle) => known.includes(handle) || suspects.includes(handle));
      suspects = failed;
      if (!isDeepStrictEqual(confirmed, known)) member.reconcilers.report(unreachableRelaysFact, confirmed);
    },
  };
}

const relayUnreachable = defineCondition<{ readonly member: MemberRef; readonly hosts: string }>({
  code: "S3_CLIENTS_HIDDEN",
  severity: "warning",
  subject: ({ member }) => ({ member }),
  problem: ({ member, hosts }) =>
    say`${member.name} gets no answer from the S3 relay on ${hosts}, so bucket policies with aws:SourceIp can see the address of ${member.name} instead of the client's at the virtual IP`,
  advice: ({ hosts }) =>
    say`Allow TCP port ${relayPort} between the {members|nodes} in their firewalls, and check that microcephd runs on ${hosts}. Until then, the virtual IP prefers the other gateways, if there are any.`,
});

/** Offline members are included, because an ingress keeps serving without its microcephd. */
export function unreachableRelayConditions(member: MemberContext): Condition[] {
  const { nodes } = member.document.view();
  const members = placedOn(member, ingressKind);
  return members.flatMap(([{ id, name }, ingress]) => {
    const handles = unreachableRelays(nodes[id]);
    if (ingress === undefined || handles.length === 0) return [];
    const hosts = members.flatMap(([host]) => (handles.includes(host.handle) ? host.name : []));
    return hosts.length === 0
      ? []
      : relayUnreachable.raise({ member: { id, name }, hosts: hosts.join(" and ") });
  });
}
