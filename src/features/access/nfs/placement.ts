import { z } from "zod";
import { listens } from "#ceph/daemons/listens.ts";
import type { DaemonBody } from "#control/decisions.ts";
import { followVirtualIp } from "#control/services/follow-virtual-ip.ts";
import { lastDaemonDecisions } from "#control/services/placed-daemons.ts";
import type { PlacementRound, PlacementRules, PlacementSpec } from "#control/services/service-kind.ts";
import type { Handle } from "#ids/ids.ts";
import { type NfsIdentity, nfsClusterId, nfsRank } from "./names.ts";
import { nfsRanks } from "./ranks.ts";
import { isBehindVirtualIp, type NfsConfig, type NfsSpec } from "./spec.ts";

const pollIntervalMs = 5_000;

type Round = PlacementRound<NfsSpec, NfsConfig>;

const identity = z.object({ cluster: nfsClusterId, rank: nfsRank });

/** The gateway that a decision is about. A deployment has the fields at its top level, and a removal below `nfs`. */
export function identityOf(body: DaemonBody): NfsIdentity | null {
  return identity.safeParse(body.nfs ?? body).data ?? null;
}

/** No two gateways may have the same rank. Behind the virtual IP, the rank of a failed host moves at once. */
export async function nfsPlacement(round: Round): Promise<PlacementRules> {
  const { spec } = round;
  const isFronted = isBehindVirtualIp(round.virtualIp);
  const silent = isFronted ? await silentGateways(round) : null;
  if (silent?.answering) round.later(pollIntervalMs);
  const identities = identitiesInUse(round);
  const follows = spec?.followsVip === true;
  const rankOf = follows ? onlyRank(round, identities) : spec && ranksFor(spec, identities);
  return {
    removeFirst: true,
    lost: silent?.handles ?? new Set(),
    reasons: isFronted && spec !== null ? failoverWarnings(spec, round) : [],
    ...(follows && followVirtualIp(round)),
    deploymentFields: (handle) => {
      const rank = rankOf?.(handle);
      // All ranks are in use until a removal is done.
      return rank === undefined ? null : { rank };
    },
    removalFields: (handle) => {
      const nfs = identities.get(handle);
      return nfs === undefined ? {} : { nfs: { ...nfs } };
    },
  };
}

/** The gateways whose ranks are not free, by handle: those that are deployed, being deployed, or being removed. */
export function identitiesInUse({
  entries,
  isHost,
}: Pick<Round, "entries" | "isHost">): Map<Handle, NfsIdentity> {
  const identities = new Map<Handle, NfsIdentity>();
  for (const { entry, body, removes } of lastDaemonDecisions(entries)) {
    if (body.type !== "nfs" || (removes && entry.state !== "open")) continue;
    const own = identityOf(body);
    if (own !== null && isHost(body.handle, entry.openedNumber)) identities.set(body.handle, own);
  }
  return identities;
}

/**
 * The gateways whose hosts are offline and that do not answer on their NFS port. Behind the virtual IP, another host
 * takes over their clients at once. `answering` is true if the gateway of an offline host still answers, and is
 * therefore kept.
 */
async function silentGateways({
  members,
  deployed,
  listens: isListening = listens,
}: Round): Promise<{ readonly handles: ReadonlySet<Handle>; readonly answering: boolean }> {
  const handles = new Set<Handle>();
  let answering = false;
  for (const { handle, config } of deployed) {
    const host = members.find((member) => member.handle === handle);
    const address = config.bind ?? host?.address ?? null;
    if (host === undefined || host.alive || address === null) continue;
    if (await isListening({ host: address, port: config.port })) answering = true;
    else handles.add(handle);
  }
  return { handles, answering };
}

/** Explains which clients would have to wait if a gateway's host failed, because no other host could take over. */
function failoverWarnings({ targets }: PlacementSpec, { members, deployed }: Round): string[] {
  const isSpare = ({ handle, alive, leaving }: Round["members"][number]): boolean =>
    alive && leaving === null && !deployed.some((one) => one.handle === handle);
  if (!members.some(isSpare))
    return [
      "no spare member is available: if a gateway's host fails, its clients wait until the host returns",
    ];
  const named = members.filter(({ peer }) => targets.includes(peer)).map(({ handle }) => handle);
  return named.length === 0
    ? []
    : [
        `the gateway on ${named.join(", ")} does not fail over, because it was enabled with --target: if its host fails, its clients wait until the host returns`,
      ];
}

/**
 * The rank of a gateway that follows the virtual IP. A successor gets the rank of the gateway that was removed last,
 * because only under that rank can the clients reclaim their locks. It has none until all other gateways are removed.
 */
function onlyRank(
  { entries }: Round,
  identities: ReadonlyMap<Handle, NfsIdentity>,
): (handle: Handle) => number | undefined {
  const [removed] = lastDaemonDecisions(entries)
    .filter(({ body, removes }) => body.type === "nfs" && removes)
    .sort((a, b) => entries.indexOf(b.entry) - entries.indexOf(a.entry));
  const free = identities.size > 0 ? undefined : ((removed && identityOf(removed.body))?.rank ?? 0);
  return (handle) => identities.get(handle)?.rank ?? free;
}

/** Assigns a rank to each host: the rank that the host already has, or else a free one; undefined if none is free. */
function ranksFor(
  spec: PlacementSpec,
  identities: ReadonlyMap<Handle, NfsIdentity>,
): (handle: Handle) => number | undefined {
  const used = new Set([...identities.values()].map(({ rank }) => rank));
  const free = nfsRanks(used, Math.max(spec.count, spec.targets.length)).filter((rank) => !used.has(rank));
  return (handle) => identities.get(handle)?.rank ?? free.shift();
}
