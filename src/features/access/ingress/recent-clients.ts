// When a leased address is replaced, its connections have long been closed. Members therefore remember its clients.

import { namedMembers } from "#node/member/cluster-report.ts";
import type { MemberContext } from "#node/member/member-context.ts";
import type { Reconciler } from "#node/member/reconciler.ts";
import { readFrom } from "#node/member-job.ts";
import { specOf, virtualIpHolders } from "#node/services/placed-report.ts";
import { ingressEndpoints } from "./contract.ts";
import { ingressKind } from "./kind.ts";

const pollIntervalMs = 25_000;
/** A virtual IP is unusable for minutes before it is replaced, and a router can be off for hours. */
const lifetimeMs = 24 * 3_600_000;

interface Seen {
  readonly vip: string;
  /** When each client was last connected. */
  readonly clients: Map<string, number>;
}

const seenBy = new WeakMap<MemberContext, Seen>();

/** The addresses of the clients that were connected at this virtual IP within a day, the latest first. */
export function recentClients(member: MemberContext, vip: string): string[] {
  const seen = seenBy.get(member);
  const clients = seen?.vip === vip ? [...seen.clients] : [];
  return clients.sort(([, a], [, b]) => b - a).map(([client]) => client);
}

/** Runs on the voters, because the leader records the change and sends its alert. */
export function rememberClients(member: MemberContext): Reconciler {
  const { steadyNow } = member.deps;
  let pollAt = Number.NEGATIVE_INFINITY;
  return {
    triggers: [],
    failureMessage: "could not list the clients of the virtual IP",
    level: "debug",
    run: async (signal) => {
      const spec = specOf(member, ingressKind);
      const [holder] = spec?.lease === undefined ? [] : virtualIpHolders(member);
      if (spec === null || holder === undefined || steadyNow() < pollAt) return;
      if (!member.voters().includes(member.self)) return;
      pollAt = steadyNow() + pollIntervalMs;
      const reply = await readFrom(member, holder, "virtualIpConnections", { deadlineMs: 5_000, signal });
      const former = seenBy.get(member);
      const clients = former?.vip === spec.vip ? former.clients : new Map<string, number>();
      const own = [spec.vip, ...namedMembers(member).flatMap(({ id }) => member.addressesOf(id))];
      for (const { client } of ingressEndpoints.virtualIpConnections.reply.parse(reply))
        if (!own.includes(client)) clients.set(client, steadyNow());
      for (const [client, at] of clients) if (steadyNow() - at > lifetimeMs) clients.delete(client);
      seenBy.set(member, { vip: spec.vip, clients });
    },
  };
}
