// The leader replaces a leased virtual IP that has become unusable.

import { z } from "zod";
import { laneOf } from "#control/decisions.ts";
import type { Executor, Planner } from "#control/engine/controller.ts";
import { because, done } from "#control/engine/done.ts";
import { isMicrocephError } from "#errors/microceph-error.ts";
import { lanHostName } from "#features/cluster/host-names/spec.ts";
import { type Condition, defineCondition } from "#health/condition.ts";
import { say } from "#health/text.ts";
import { derived } from "#ids/derived.ts";
import type { Decisions, LeaderContext, MemberContext } from "#node/member/member-context.ts";
import { addressIn } from "#node/network/interface-facts.ts";
import { specOf } from "#node/services/placed-report.ts";
import { putSpec } from "#node/services/placed-services.ts";
import { foreignDeviceAt } from "#node/services/reach.ts";
import type { Entry } from "#state/journal/types.ts";
import { ingressKind } from "./kind.ts";
import { endedLease } from "./lease-state.ts";
import { leaseAddress } from "./member-lease.ts";
import { recentClients } from "./recent-clients.ts";
import { leaseTerms } from "./spec.ts";

const decisionKind = "ingress.address";
const mostNamedClients = 20;
/** Clients that use the name reconnect meanwhile, so that the alert can name the others. */
const reconnectMs = 60_000;
const warningMs = 3_600_000;
const noticeMs = 7 * 24 * 3_600_000;

const addressChange = z.object({
  from: z.ipv4(),
  vip: z.ipv4(),
  prefix: z.int().min(1).max(32),
  lease: leaseTerms,
  /** The clients that had used the former address. */
  clients: z.array(z.string().max(64)).max(mostNamedClients),
});

export const addressDecisions: Decisions = (member, leader) => ({
  planners: { virtualIp: addressPlanner(member, leader) },
  executors: () => ({ [decisionKind]: addressExecutor(member) }),
});

interface Cause {
  readonly reason: string;
  readonly retryMs: number;
}

function causeOfChange(member: MemberContext, vip: string): Cause | null {
  const network = member.publicNetwork();
  if (network !== null && addressIn([vip], network) === null)
    return { reason: `it is outside the members' network ${network}`, retryMs: 15_000 };
  const device = foreignDeviceAt(member, vip);
  // Each attempt declines an address, which the router then withholds from all devices for a while.
  if (device !== undefined) return { reason: `the device ${device} uses it`, retryMs: 300_000 };
  const end = endedLease(member)?.state;
  if (end === "refused") return { reason: "the router has refused it", retryMs: 15_000 };
  // Some servers ignore a REQUEST that they have no record of. Only a DISCOVER tells them from a router that is off.
  return end === undefined ? null : { reason: "the router no longer renews its lease", retryMs: 120_000 };
}

/** All members use the same hardware address, so repeated plans and concurrent leaders get the same lease. */
function addressPlanner(member: MemberContext, leader: LeaderContext): Planner {
  const { steadyNow } = member.deps;
  let last = { reason: "", retryAt: 0 };
  return async (signal) => {
    const spec = specOf(member, ingressKind);
    const cause = spec?.lease === undefined ? null : causeOfChange(member, spec.vip);
    if (spec === null || cause === null) {
      leader.explain("virtual-ip", []);
      return [];
    }
    const reason = `replace the virtual IP ${spec.vip}, because ${cause.reason}`;
    if (last.reason === reason && steadyNow() < last.retryAt) {
      leader.later(last.retryAt - steadyNow());
      return [];
    }
    const leased = await leaseAddress(member, signal).catch((error: unknown) => {
      if (!isMicrocephError(error, "NO_DHCP_LEASE")) throw error;
      leader.explain("virtual-ip", [`the leader is trying to ${reason}`, error.message]);
    });
    last = { reason, retryAt: steadyNow() + cause.retryMs };
    leader.later(cause.retryMs);
    if (leased === undefined || leased.vip === spec.vip) return [];
    // In a new subnet, the clients' own addresses have changed too, so the former ones would name nobody.
    const hasMoved = addressIn([spec.vip], `${leased.vip}/${leased.prefix}`) === null;
    const clients = hasMoved ? [] : recentClients(member, spec.vip).slice(0, mostNamedClients);
    const draft = { kind: decisionKind, body: { from: spec.vip, ...leased, clients } };
    return [{ ...draft, agent: null, reason, lane: laneOf(draft) }];
  };
}

function addressExecutor(member: MemberContext): Executor {
  return async (entry) => {
    const { from, vip, prefix, lease } = addressChange.parse(entry.body);
    const spec = specOf(member, ingressKind);
    if (spec?.lease === undefined || ![from, vip].includes(spec.vip))
      return { state: "abandoned", reason: "the owner has changed the virtual IP", cancelAcknowledged: true };
    putSpec(member, ingressKind, { ...spec, vip, prefix, lease });
    return done(because(`the virtual IP is ${vip}`, entry));
  };
}

interface Change {
  readonly from: string;
  readonly vip: string;
  readonly name: string | null;
  readonly clients: readonly string[];
  readonly isRecent: boolean;
}

const addressChanged = defineCondition<Change>({
  code: "VIRTUAL_IP_CHANGED",
  severity: ({ isRecent }) => (isRecent ? "warning" : "info"),
  problem: ({ from, vip, clients }) =>
    clients.length === 0
      ? say`the virtual IP has changed from ${from} to ${vip}`
      : say`the virtual IP has changed from ${from} to ${vip}, and these clients of the former address have not been seen at the new one: ${clients.join(", ")}`,
  advice: ({ from, vip, name }) =>
    name === null
      ? say`On each client, replace ${from} with ${vip}, and mount NFS shares again.`
      : say`On each client that uses the address ${from}, use the name ${name} instead. Mount NFS shares again.`,
});

function lastChange(entries: readonly Entry[]): Entry | undefined {
  return entries.findLast(({ kind, state }) => kind === decisionKind && state === "done");
}

export function addressChangeConditions(member: MemberContext): Condition[] {
  const entry = derived(member.journal.entries(), lastChange);
  const change = addressChange.safeParse(entry?.body).data;
  const ageMs = member.deps.now() - Date.parse(entry?.closedAt ?? "");
  if (change === undefined || change.vip !== specOf(member, ingressKind)?.vip) return [];
  if ((ageMs >= 0 && ageMs < reconnectMs) || ageMs > noticeMs) return [];
  const reconnected = recentClients(member, change.vip);
  const clients = change.clients.filter((client) => !reconnected.includes(client));
  return [
    addressChanged.raise({ ...change, clients, name: lanHostName(member), isRecent: ageMs < warningMs }),
  ];
}
