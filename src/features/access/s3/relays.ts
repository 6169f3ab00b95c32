import { hash } from "node:crypto";
import { isIPv6 } from "node:net";
import { isDeepStrictEqual } from "node:util";
import { deployedDaemons } from "#control/services/placed-daemons.ts";
import { type Condition, defineCondition, type MemberRef } from "#health/condition.ts";
import { say } from "#health/text.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { ReconcilerFactory } from "#node/member/reconciler.ts";
import { clusterState, placedOn, specOf, virtualIpOf } from "#node/services/placed-report.ts";
import { readFact } from "#state/document/fact-kind.ts";
import { s3Kind } from "./kind.ts";
import { portsByScheme, type RelaySettings } from "./relay-config.ts";
import { hasRelay, maxObstacleLength, relayFact, relayToken } from "./relay-facts.ts";
import { isLoopback } from "./spec.ts";

function desiredSettings(member: MemberContext, ownDigest: string): RelaySettings | null {
  const { virtualIp, entries, addressOf, factsOf } = clusterState(member);
  if (!virtualIp?.services.includes(s3Kind.type)) return null;
  const others = [...member.journal.members().values()].filter(({ handle }) => handle !== member.handle);
  const digests = others.flatMap(({ handle }) => readFact(relayFact, factsOf(handle))?.digest ?? []);
  const peers = deployedDaemons(s3Kind, entries).flatMap(({ handle, config }) => {
    const address = addressOf(handle);
    if (handle === member.handle || address === null || !hasRelay(factsOf(handle))) return [];
    const { bind } = config;
    if (isLoopback(bind)) return [];
    return { handle, address, ...(bind !== undefined && { bind }), ...portsByScheme(config) };
  });
  return {
    vip: virtualIp.address,
    listensOnIpv6: isIPv6(addressOf(member.handle) ?? virtualIp.address),
    digests: [ownDigest, ...digests].sort(),
    peers,
  };
}

/** Keeps this node's relay in line with the cluster, and publishes whether the ingress can use it. */
export const relayReconcilers: ReconcilerFactory = (member) => {
  const { cephNode } = member.deps;
  const { relay } = cephNode.daemons.of(s3Kind);
  const digest = (): string => hash("sha256", relayToken(cephNode.deps.memory));
  const isUnused = (): boolean => specOf(member, s3Kind) === null && virtualIpOf(member) === null;
  let isVerified = false;
  let reported: unknown;

  function publish(): void {
    const obstacle = relay.obstacle?.slice(0, maxObstacleLength);
    const isUsable = isVerified && obstacle === undefined;
    const fact = { digest: digest(), isUsable, ...(obstacle !== undefined && { obstacle }) };
    if (!isDeepStrictEqual(fact, reported)) member.reconcilers.report(relayFact, fact);
    reported = fact;
  }

  return [
    {
      triggers: ["journal", "document"],
      failureMessage: "could not update the relay of the S3 gateway yet",
      run: async (signal) => {
        if (isUnused()) return relay.configure(null);
        await relay.configure(desiredSettings(member, digest()));
        if (!isVerified) await relay.verify(signal);
        isVerified = true;
        publish();
      },
    },
    {
      triggers: [],
      failureMessage: "could not check the relay of the S3 gateway",
      run: async (signal) => {
        if (!isVerified) return;
        await relay.verify(signal);
        publish();
      },
    },
  ];
};

const relayFails = defineCondition<MemberRef & { readonly obstacle: string }>({
  code: "S3_CLIENTS_HIDDEN",
  severity: "warning",
  subject: ({ id, name }) => ({ member: { id, name } }),
  problem: ({ name, obstacle }) =>
    say`The S3 gateway on ${name} cannot apply bucket policies with aws:SourceIp to the clients of the virtual IP: ${obstacle}`,
  advice: say`Correct that cause. Until then, the virtual IP prefers the other gateways, if there are any.`,
});

export function relayConditions(member: MemberContext): Condition[] {
  const virtualIp = virtualIpOf(member);
  const gateways = placedOn(member, s3Kind).filter(([, gateway]) => gateway !== undefined);
  if (!virtualIp?.services.includes(s3Kind.type) || gateways.length === 0) return [];
  const { nodes } = member.document.view();
  return gateways.flatMap(([{ id, name, alive }]) => {
    if (hasRelay(nodes[id])) return [];
    // A gateway keeps serving without its microcephd. An online member is about to start its relay.
    const obstacle =
      readFact(relayFact, nodes[id])?.obstacle ??
      (alive ? null : "its host went offline before it started a relay");
    return obstacle === null ? [] : relayFails.raise({ id, name, obstacle });
  });
}
